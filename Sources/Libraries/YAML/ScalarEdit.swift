/// Sets one number or string in YAML text and preserves every other byte, including comments,
/// order, quotes and line endings. For example, `replicas: 3 # one may fail` becomes `replicas: 5 #
/// one may fail`.
///
/// Missing parent keys are inserted in the surrounding style. Values with anchors, tags or aliases
/// cannot be changed safely, and are rejected with their position. The result is parsed again, and
/// rejected if any other value has changed.
package struct ScalarEdit {
    package let bytes: [UInt8]
    /// The value's position after the edit.
    package let mark: Mark

    /// - Parameter path: The keys and list indices from the document's root to the value.
    /// - Parameter value: An integer, or a string, which is written in quotes. Nil removes the key.
    /// - Parameter document: The index of the document, from 0.
    package init(
        of text: [UInt8],
        setting path: [String],
        to value: ScalarValue?,
        inDocument document: Int = 0
    ) throws(YAMLError) {
        let before = try Node.parse(text)
        var edited = try SourceText.utf8(text)
        let byteOrderMark = text.dropLast(edited.count)
        let yaml = SourceText.yaml(edited)
        guard byteOrderMark + edited == text[...], yaml.count == edited.count else {
            throw YAMLError(
                "the file is in UTF-16 or has several JSON objects in a row; edit the file by hand",
                at: Mark(line: 1, column: 1)
            )
        }
        let documents = try SourceRangeNode.documents(of: yaml)
        guard documents.indices.contains(document) else {
            throw YAMLError("YAML document not found", at: Mark(line: 1, column: 1))
        }
        let change = try Editor(text: yaml, value: value)
            .change(documents[document], path[...], below: nil)
        edited.replaceSubrange(change.range, with: change.text.utf8)
        edited.insert(contentsOf: byteOrderMark, at: 0)
        bytes = edited
        mark = try ScalarEdit.check(edited, before, path, value, document, change.mark)
    }

    /// Verifies that only the intended value changed, and returns its new position.
    private static func check(
        _ edited: [UInt8],
        _ before: [Node],
        _ path: [String],
        _ value: ScalarValue?,
        _ document: Int,
        _ mark: Mark
    ) throws(YAMLError) -> Mark {
        let doubt = YAMLError(
            "cannot set \(path.joined(separator: ".")) without changing other values; edit the "
                + "file by hand",
            at: mark
        )
        guard let after = try? Node.parse(edited), after.count == before.count else { throw doubt }
        let node = path.reduce(after[document] as Node?) { node, key in node?.child(key) }
        guard node?.resolved == value else { throw doubt }
        for (index, (old, new)) in zip(before, after).enumerated() {
            let rest = index == document ? path[...] : []
            guard old.without(rest).unmarked == new.without(rest).unmarked else { throw doubt }
        }
        return node?.mark ?? mark
    }
}

/// Computes the single text replacement for an edit.
private struct Editor {
    /// A byte range, its replacement, and the position for error messages.
    struct Change {
        let range: Range<Int>
        let text: String
        let mark: Mark
    }

    /// The key of the current value, and whether its mapping is in flow style.
    struct ParentKey {
        let key: SourceRangeNode
        let isFlow: Bool

        /// In JSON, new keys need quotes too.
        var isJSON: Bool { isFlow && key.isDoubleQuoted }
    }

    let text: [UInt8]
    let value: ScalarValue?

    /// The value as YAML text.
    private var literal: String {
        switch value {
        case nil, .null: "null"
        case .boolean(let flag): "\(flag)"
        case .integer(let number): "\(number)"
        case .float(let text): text
        case .string(let text): "\"\(text)\""
        }
    }

    private var isText: Bool { if case .string = value { true } else { false } }

    /// - Parameter path: The remaining keys, relative to `node`.
    func change(
        _ node: SourceRangeNode,
        _ path: ArraySlice<String>,
        below above: ParentKey?
    ) throws(YAMLError) -> Change {
        if let property = node.property {
            let message =
                "the value has \(property), so changing it may have side effects; edit the file by "
                + "hand"
            throw YAMLError(message, at: node.mark)
        }
        guard let name = path.first else { return try replacement(of: node) }
        switch node.content {
        case .mapping(let pairs, let isFlow):
            for (index, pair) in pairs.enumerated() {
                guard case .scalar(let key) = pair.key.content else {
                    throw YAMLError(
                        "the key is an alias; replace it with a literal key",
                        at: pair.key.mark
                    )
                }
                guard key.text == name else { continue }
                if value == nil, path.count == 1 { return removal(of: index, from: pairs, isFlow) }
                let here = ParentKey(key: pair.key, isFlow: isFlow)
                return try change(pair.value, path.dropFirst(), below: here)
            }
            if value == nil { return nothing(node) }
            return isFlow
                ? flowInsertion(into: node, pairs, path, above)
                : try blockInsertion(into: node, pairs, path, above)
        case .scalar(let scalar) where CoreSchema.resolve(scalar) == .null:
            return try value == nil ? nothing(node) : filling(node, path, above)
        case .alias(let alias):
            throw YAMLError(
                "the value is the alias *\(alias); replace it with a literal value",
                at: node.mark
            )
        case .sequence(let items):
            guard let index = Int(name), items.indices.contains(index) else {
                throw YAMLError("expected a map", at: node.mark)
            }
            return try change(items[index], path.dropFirst(), below: nil)
        case .scalar: throw YAMLError("expected a map", at: node.mark)
        }
    }

    private func replacement(of node: SourceRangeNode) throws(YAMLError) -> Change {
        switch node.content {
        case .scalar(let scalar) where scalar.style == .plain:
            let isEmpty = node.start == node.end
            return change(node.start, node.end, isEmpty ? " \(literal)" : literal, node.mark)
        case .scalar(let scalar)
        where isText && [.doubleQuoted, .singleQuoted].contains(scalar.style):
            return change(node.start, node.end, literal, node.mark)
        case .scalar where isText:
            throw YAMLError("cannot edit a multi-line string; edit the file by hand", at: node.mark)
        case .scalar: throw YAMLError("expected a number, found a string", at: node.mark)
        case .alias(let alias):
            throw YAMLError(
                "the value is the alias *\(alias); replace it with a literal value",
                at: node.mark
            )
        case .sequence, .mapping:
            throw YAMLError("expected a \(isText ? "string" : "number")", at: node.mark)
        }
    }

    /// An empty change, for removing a key that is absent.
    private func nothing(_ node: SourceRangeNode) -> Change {
        change(node.start, node.start, "", node.mark)
    }

    /// Removes a pair with its comma in flow style, or with its lines in block style.
    private func removal(of index: Int, from pairs: [SourceRangeNode.Pair], _ isFlow: Bool)
        -> Change
    {
        let pair = pairs[index]
        if isFlow {
            let (start, end) =
                index + 1 < pairs.count
                ? (pair.key.start, pairs[index + 1].key.start)
                : (index > 0 ? pairs[index - 1].value.end : pair.key.start, pair.value.end)
            return change(start, end, "", pair.key.mark)
        }
        let end = text[byte(pair.value.end)...].firstIndex(where: isBreak)
        let next = end.map { $0 + lineBreak(from: $0).utf8.count } ?? text.count
        return Change(range: lineStart(byte(pair.key.start))..<next, text: "", mark: pair.key.mark)
    }

    /// Appends a pair to a flow mapping.
    private func flowInsertion(
        into node: SourceRangeNode,
        _ pairs: [SourceRangeNode.Pair],
        _ path: ArraySlice<String>,
        _ above: ParentKey?
    ) -> Change {
        guard let last = pairs.last else {
            let inside = node.start + 1
            let isSpaced = text[byte(inside)] == UInt8(ascii: " ")
            let pair = flow(path, above?.isJSON ?? false)
            return change(inside, inside, (isSpaced ? " " : "") + pair, node.mark)
        }
        let isQuoted = last.key.isDoubleQuoted
        return change(last.value.end, last.value.end, ", " + flow(path, isQuoted), node.mark)
    }

    /// Inserts new lines below the block's key, or at the end of the document or list item.
    private func blockInsertion(
        into node: SourceRangeNode,
        _ pairs: [SourceRangeNode.Pair],
        _ path: ArraySlice<String>,
        _ above: ParentKey?
    ) throws(YAMLError) -> Change {
        let first = byte(pairs.first?.key.start ?? node.start)
        let start = lineStart(first)
        let indent = text[start..<first]
        let allowed = above == nil ? " -" : " "
        guard indent.allSatisfy({ allowed.utf8.contains($0) }) else {
            throw YAMLError(
                "the map starts in the middle of a line; edit the file by hand",
                at: node.mark
            )
        }
        let lines = block(path, indent.count)
        guard let above else { return insertion(of: lines, after: byte(node.end), node.mark) }
        // Some parsers let a merge key override the keys above it.
        if let merge = pairs.last(where: \.isMerge) {
            return insertion(of: lines, after: byte(merge.value.end), node.mark)
        }
        let key = byte(above.key.end)
        guard key < start else {
            throw YAMLError(
                "the map starts on the same line as its key; edit the file by hand",
                at: node.mark
            )
        }
        return insertion(of: lines, after: key, node.mark)
    }

    /// Replaces an empty or `null` value with a mapping.
    private func filling(
        _ node: SourceRangeNode,
        _ path: ArraySlice<String>,
        _ above: ParentKey?
    ) throws(YAMLError) -> Change {
        guard let above else { throw YAMLError("the document is empty", at: node.mark) }
        let isEmpty = node.start == node.end
        if isEmpty, !above.isFlow {
            let key = byte(above.key.start)
            let indent = key - lineStart(key) + 2
            return insertion(of: block(path, indent), after: byte(node.end), node.mark)
        }
        let start = byte(node.start)
        let isBeside = isEmpty && text[..<start].last != UInt8(ascii: " ")
        let map = (isBeside ? " {" : "{") + flow(path, above.isJSON) + "}"
        return change(node.start, node.end, map, node.mark)
    }

    /// The path and value in flow style, such as `a: {b: 5}`.
    private func flow(_ path: ArraySlice<String>, _ isQuoted: Bool) -> String {
        guard let key = path.first else { return literal }
        let rest = flow(path.dropFirst(), isQuoted)
        let value = path.count > 1 ? "{\(rest)}" : rest
        return (isQuoted ? "\"\(key)\"" : key) + ": " + value
    }

    private func block(_ path: ArraySlice<String>, _ indent: Int) -> [String] {
        path.enumerated().map { depth, key in
            let value = depth + 1 == path.count ? " \(literal)" : ""
            return String(repeating: " ", count: indent + 2 * depth) + "\(key):\(value)"
        }
    }

    private func change(_ start: Int, _ end: Int, _ text: String, _ mark: Mark) -> Change {
        Change(range: byte(start)..<byte(end), text: text, mark: mark)
    }

    /// Inserts lines after the line that contains `offset`, or at `offset` if it starts a line.
    private func insertion(of lines: [String], after offset: Int, _ mark: Mark) -> Change {
        let whole = { (breaks: String) in lines.map { $0 + breaks }.joined() }
        if offset > 0, lineStart(offset) == offset {
            return Change(range: offset..<offset, text: whole(lineBreak(from: 0)), mark: mark)
        }
        guard let end = text[offset...].firstIndex(where: isBreak) else {
            let breaks = lineBreak(from: 0)
            let tail = lines.map { breaks + $0 }.joined()
            return Change(range: text.count..<text.count, text: tail, mark: mark)
        }
        let breaks = lineBreak(from: end)
        let next = end + breaks.utf8.count
        return Change(range: next..<next, text: whole(breaks), mark: mark)
    }

    /// The first line break at or after `offset`, or a line feed if there is none.
    private func lineBreak(from offset: Int) -> String {
        guard let at = text[offset...].firstIndex(where: isBreak) else { return "\n" }
        let isPair = text[at...].starts(with: [0x0D, 0x0A])
        return isPair ? "\r\n" : text[at] == 0x0D ? "\r" : "\n"
    }

    private func lineStart(_ offset: Int) -> Int {
        text[..<offset].lastIndex(where: isBreak).map { $0 + 1 } ?? 0
    }

    private func isBreak(_ byte: UInt8) -> Bool { byte == 0x0A || byte == 0x0D }

    /// Converts an offset in Unicode scalars to one in bytes.
    private func byte(_ scalar: Int) -> Int {
        var seen = 0
        for (index, byte) in text.enumerated() where byte & 0xC0 != 0x80 {
            if seen == scalar { return index }
            seen += 1
        }
        return text.count
    }
}

extension Node {
    /// The value of a key, or the item at an index.
    fileprivate func child(_ name: String) -> Node? {
        guard case .sequence(let items) = content else { return self[name] }
        guard let index = Int(name), items.indices.contains(index) else { return nil }
        return items[index]
    }

    fileprivate var unmarked: Node {
        let bare: Content =
            switch content {
            case .scalar: content
            case .sequence(let items): .sequence(items.map(\.unmarked))
            case .mapping(let pairs):
                .mapping(pairs.map { Pair($0.key, $0.value.unmarked) })
            }
        return Node(bare, tag: tag)
    }

    /// The tree without the value at `path`, and without any parent that this leaves empty or null.
    fileprivate func without(_ path: ArraySlice<String>) -> Node {
        guard let name = path.first else { return self }
        if case .sequence(var items) = content, let index = Int(name), index < items.count {
            items[index] = items[index].without(path.dropFirst())
            return Node(.sequence(items), tag: tag, mark: mark)
        }
        guard case .mapping(let pairs) = content else { return self }
        let left = pairs.compactMap { pair -> Pair? in
            guard pair.key == name else { return pair }
            if path.count == 1 { return nil }
            let value = pair.value.without(path.dropFirst())
            if case .mapping(let rest) = value.content, rest.isEmpty { return nil }
            return value.isNull ? nil : Pair(pair.key, value, keyMark: pair.keyMark)
        }
        return Node(.mapping(left), tag: tag, mark: mark)
    }
}
