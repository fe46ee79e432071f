package struct YAMLLimits: Hashable, Sendable {
    /// Applies to the input, and to its keys and values with each use of an alias counted in full.
    package var maxBytes = 1 << 20
    /// The maximum nesting depth of mappings and sequences.
    package var maxDepth = 64
    /// The total of scalars, mappings and sequences, with each use of an alias counted in full.
    package var maxNodes = 100_000
    /// libyaml takes quadratic time in the number of `%TAG` directives, and we never need one.
    package var maxTagDirectives = 100

    package init() {}
}

extension Node {
    /// Parses all documents, including empty ones (`isNull`), and expands merge keys (`<<`).
    ///
    /// Rejects invalid YAML, duplicate keys, non-scalar keys, tags outside the core schema, and
    /// input that exceeds the limits.
    package static func parse(
        _ bytes: [UInt8],
        limits: YAMLLimits = YAMLLimits()
    ) throws(YAMLError) -> [Node] {
        guard bytes.count <= limits.maxBytes else {
            let message = "the input is \(bytes.count) bytes; the limit is \(limits.maxBytes)"
            throw YAMLError(message, at: Mark(line: 1, column: 1))
        }
        let text = SourceText.yaml(try SourceText.utf8(bytes))
        try checkTagDirectives(text, limits.maxTagDirectives)
        var composer = Composer(events: EventReader(text), limits: limits)
        return try composer.documents()
    }

    package static func parse(
        _ text: String,
        limits: YAMLLimits = YAMLLimits()
    ) throws(YAMLError) -> [Node] {
        try parse(Array(text.utf8), limits: limits)
    }

    /// Counts every `%TAG`, even in strings and comments, which cannot be told apart before
    /// parsing.
    private static func checkTagDirectives(_ bytes: [UInt8], _ limit: Int) throws(YAMLError) {
        let word = Array("%TAG".utf8)
        var count = 0
        var line = 1
        var rest = bytes[...]
        while let at = rest.firstIndex(where: { $0 == word[0] || $0 == UInt8(ascii: "\n") }) {
            if bytes[at] == UInt8(ascii: "\n") {
                line += 1
            } else if bytes[at...].starts(with: word) {
                count += 1
            }
            if count > limit {
                throw YAMLError(
                    "more than \(limit) %TAG directives",
                    at: Mark(line: line, column: 1)
                )
            }
            rest = bytes[(at + 1)...]
        }
    }

    /// Writes the documents as block-style YAML.
    package static func yaml(_ documents: [Node]) -> String {
        EventWriter.text(of: documents)
    }
}

/// Builds trees from the parser's events.
private struct Composer {
    /// An anchored node, and what each alias to it counts toward the limits.
    private struct Anchor {
        let node: Node
        let count: Int
        let bytes: Int
        let height: Int
    }

    private let events: EventReader
    private let limits: YAMLLimits
    private var anchors: [String: Anchor] = [:]
    /// Anchors of the collections that are still open. An alias to one would be cyclic.
    private var open: Set<String> = []
    private var nodeCount = 0
    private var byteCount = 0

    init(events: EventReader, limits: YAMLLimits) {
        self.events = events
        self.limits = limits
    }

    mutating func documents() throws(YAMLError) -> [Node] {
        var documents: [Node] = []
        while true {
            let event = try events.next()
            switch event.kind {
            case .streamStart, .documentEnd: continue
            case .streamEnd: return documents
            case .documentStart:
                anchors = [:]
                documents.append(try node(events.next(), depth: 0))
            default: fatalError("unexpected libyaml event \(event.kind) outside a document")
            }
        }
    }

    private mutating func node(_ event: ParseEvent, depth: Int) throws(YAMLError) -> Node {
        switch event.kind {
        case .alias(let name): return try repeated(name, at: event.mark, depth: depth)
        case .scalar(let scalar, let tagText, let anchor):
            let bytes = scalar.text.utf8.count
            try count(1, bytes: bytes, at: event.mark)
            let tag = try self.tag(tagText, at: event.mark)
            if let tag, !CoreSchema.agrees(scalar, with: tag) {
                let message = "\"\(scalar.text.prefix(60))\" does not match its tag \(tag.short)"
                throw YAMLError(message, at: event.mark)
            }
            let node = Node(.scalar(scalar), tag: tag, mark: event.mark)
            if let anchor {
                anchors[anchor] = Anchor(node: node, count: 1, bytes: bytes, height: 0)
            }
            return node
        case .sequenceStart(let tagText, let anchor):
            return try collection(event, tagText, .sequence, anchor, depth) {
                composer throws(YAMLError) in
                .sequence(try composer.items(depth: depth + 1))
            }
        case .mappingStart(let tagText, let anchor, _):
            return try collection(event, tagText, .mapping, anchor, depth) {
                composer throws(YAMLError) in
                .mapping(try composer.pairs(depth: depth + 1))
            }
        default: fatalError("unexpected libyaml event \(event.kind) instead of a value")
        }
    }

    private mutating func collection(
        _ start: ParseEvent,
        _ tagText: String?,
        _ ownTag: Tag,
        _ anchor: String?,
        _ depth: Int,
        content: (inout Composer) throws(YAMLError) -> Node.Content
    ) throws(YAMLError) -> Node {
        try check(depth: depth + 1, at: start.mark)
        try count(1, bytes: 0, at: start.mark)
        let tag = try self.tag(tagText, at: start.mark)
        guard tag == nil || tag == ownTag else {
            throw YAMLError(
                "the value does not match its tag \(tag?.short ?? "")",
                at: start.mark
            )
        }
        let countBefore = nodeCount - 1
        let bytesBefore = byteCount
        let wasOpen = anchor.map { !open.insert($0).inserted } ?? false
        let node = Node(try content(&self), tag: tag, mark: start.mark)
        if let anchor {
            if !wasOpen { open.remove(anchor) }
            let count = nodeCount - countBefore
            let bytes = byteCount - bytesBefore
            anchors[anchor] = Anchor(node: node, count: count, bytes: bytes, height: node.height)
        }
        return node
    }

    private mutating func items(depth: Int) throws(YAMLError) -> [Node] {
        var items: [Node] = []
        while true {
            let event = try events.next()
            if case .sequenceEnd = event.kind { return items }
            items.append(try node(event, depth: depth))
        }
    }

    private mutating func pairs(depth: Int) throws(YAMLError) -> [Node.Pair] {
        var pairs: [Node.Pair] = []
        var seen: [String: Mark] = [:]
        var merges: [[Node.Pair]] = []
        while true {
            let event = try events.next()
            if case .mappingEnd = event.kind {
                guard !merges.isEmpty else { return pairs }
                // The map's own keys win, then those of its last merge key.
                var keys = Set(seen.keys)
                let merged: [Node.Pair] = merges.reversed().flatMap { $0 }
                return merged.filter { keys.insert($0.key).inserted } + pairs
            }
            if event.isMergeKey {
                merges.append(try mergedPairs(at: event.mark, depth: depth))
                continue
            }
            let keyNode = try node(event, depth: depth)
            guard case .scalar(let scalar) = keyNode.content else {
                throw YAMLError("expected a string as the key, found a map or list", at: event.mark)
            }
            if let first = seen.updateValue(event.mark, forKey: scalar.text) {
                let message =
                    "duplicate key \"\(scalar.text.prefix(60))\", first defined at \(first)"
                throw YAMLError(message, at: event.mark)
            }
            let value = try node(events.next(), depth: depth)
            pairs.append(Node.Pair(scalar.text, value, keyMark: event.mark))
        }
    }

    /// Reads the value of a merge key: the pairs of a map or of a list of maps, in that order.
    private mutating func mergedPairs(at mark: Mark, depth: Int) throws(YAMLError) -> [Node.Pair] {
        let value = try node(events.next(), depth: depth)
        var maps = [value]
        if case .sequence(let items) = value.content { maps = items }
        var merged: [Node.Pair] = []
        for map in maps {
            guard case .mapping(let pairs) = map.content else {
                throw YAMLError("a merge key (<<) needs a map or a list of maps", at: mark)
            }
            merged += pairs
        }
        return merged
    }

    private mutating func repeated(
        _ name: String,
        at mark: Mark,
        depth: Int
    ) throws(YAMLError) -> Node {
        guard !open.contains(name) else {
            throw YAMLError("alias *\(name) refers to a value that contains it", at: mark)
        }
        guard let anchor = anchors[name] else {
            throw YAMLError("alias *\(name) has no preceding anchor &\(name)", at: mark)
        }
        try check(depth: depth + anchor.height, at: mark)
        try count(anchor.count, bytes: anchor.bytes, at: mark)
        return anchor.node
    }

    private func check(depth: Int, at mark: Mark) throws(YAMLError) {
        guard depth <= limits.maxDepth else {
            let message = "maps and lists are nested more than \(limits.maxDepth) levels deep"
            throw YAMLError(message, at: mark)
        }
    }

    private mutating func count(_ nodes: Int, bytes: Int, at mark: Mark) throws(YAMLError) {
        nodeCount += nodes
        byteCount += bytes
        guard byteCount <= limits.maxBytes else {
            let message = "more than \(limits.maxBytes) bytes of text after expanding aliases"
            throw YAMLError(message, at: mark)
        }
        guard nodeCount <= limits.maxNodes else {
            let message = "more than \(limits.maxNodes) values after expanding aliases"
            throw YAMLError(message, at: mark)
        }
    }

    private func tag(_ text: String?, at mark: Mark) throws(YAMLError) -> Tag? {
        guard let text else { return nil }
        // A bare "!" forces a string.
        if text == "!" { return .string }
        guard let tag = Tag(rawValue: text) else {
            throw YAMLError("the tag \(text.prefix(60)) is not supported", at: mark)
        }
        return tag
    }
}

extension ParseEvent {
    /// `<<`, or `!!merge <<` as yq writes it.
    fileprivate var isMergeKey: Bool {
        guard case .scalar(let scalar, let tag, _) = kind, scalar.text == "<<" else { return false }
        return tag == nil ? scalar.style == .plain : tag == "tag:yaml.org,2002:merge"
    }
}

extension Tag {
    /// The shorthand form, such as `!!str`.
    var short: String { "!!" + (rawValue.split(separator: ":").last.map(String.init) ?? "") }
}

extension Node {
    /// The nesting depth of this node; 0 for a scalar.
    fileprivate var height: Int {
        switch content {
        case .scalar: 0
        case .sequence(let items): 1 + (items.map(\.height).max() ?? 0)
        case .mapping(let pairs): 1 + (pairs.map(\.value.height).max() ?? 0)
        }
    }
}
