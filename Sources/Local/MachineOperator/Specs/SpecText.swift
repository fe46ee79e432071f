import Controller
import YAML

/// A spec file split into documents, so that editing one leaves the others' bytes unchanged.
struct SpecText {
    private struct Section {
        var bytes: [UInt8]
        var documents: [Node]
    }

    private let path: String
    private var sections: [Section] = []

    init(_ bytes: [UInt8], at path: String) throws(OperatorError) {
        self.path = path
        let documents: [Node]
        do throws(YAMLError) {
            documents = try Node.parse(bytes).filter { !$0.isNull }
        } catch {
            throw OperatorError(.refused, error.message, at: "\(path):\(error.mark)")
        }
        var parts: [[UInt8]] = [[]]
        for line in SpecText.lines(of: bytes) {
            if SpecText.isSeparator(line) { parts.append([]) }
            parts[parts.count - 1] += line
        }
        for part in parts {
            // Directives, for example, do not parse without the document that follows them.
            guard let own = try? Node.parse(part) else {
                sections = [Section(bytes: bytes, documents: documents)]
                return
            }
            sections.append(Section(bytes: part, documents: own.filter { !$0.isNull }))
        }
    }

    /// Empty once no document is left.
    var bytes: [UInt8] {
        sections.allSatisfy { $0.documents.isEmpty } ? [] : sections.flatMap { $0.bytes }
    }

    /// The documents, with lists expanded into their items.
    var objects: [Node] { sections.flatMap { $0.documents }.flatMap { $0.objects } }

    /// Replaces an object, or removes it if `new` is nil.
    mutating func replace(_ reference: ObjectReference, with new: Node?) {
        for (index, section) in sections.enumerated() {
            let documents = section.documents.compactMap { $0.replacing(reference, with: new) }
            guard documents != section.documents else { continue }
            let body = SpecText.render(documents, for: path)
            let bytes: [UInt8] = documents.isEmpty ? [] : SpecText.header(of: section.bytes) + body
            sections[index] = Section(bytes: bytes, documents: documents)
        }
    }

    mutating func append(_ object: Node) {
        let separator: [UInt8] = bytes.isEmpty ? [] : Array("\n---\n".utf8)
        let body = SpecText.render([object], for: path)
        sections.append(Section(bytes: separator + body, documents: [object]))
    }

    static func render(_ documents: [Node], for path: String) -> [UInt8] {
        let isJSON = documents.count == 1 && path.lowercased().hasSuffix(".json")
        let text = isJSON ? documents[0].json + "\n" : Node.yaml(documents)
        return Array(text.utf8)
    }

    /// The separator and the comments above a document.
    private static func header(of bytes: [UInt8]) -> [UInt8] {
        var header: [UInt8] = []
        for line in lines(of: bytes) {
            if isSeparator(line) {
                header += Array("---\n".utf8)
                continue
            }
            let first = line.first { $0 > UInt8(ascii: " ") }
            guard first == nil || first == UInt8(ascii: "#") else { break }
            header += line
        }
        return header
    }

    private static func isSeparator(_ line: ArraySlice<UInt8>) -> Bool {
        let next = line.dropFirst(3).first ?? 0
        return line.starts(with: "---".utf8) && next <= UInt8(ascii: " ")
    }

    /// Splits the text into lines, keeping the line breaks.
    private static func lines(of bytes: [UInt8]) -> [ArraySlice<UInt8>] {
        var lines: [ArraySlice<UInt8>] = []
        var rest = bytes[...]
        while !rest.isEmpty {
            let last = rest.firstIndex(of: UInt8(ascii: "\n")) ?? rest.endIndex - 1
            lines.append(rest[...last])
            rest = rest[(last + 1)...]
        }
        return lines
    }
}

extension Node {
    /// Nil unless this is a `List`, or a list of one kind such as `EtcdClusterList`.
    private var listItems: [Node]? {
        guard let kind = self["kind"]?.text, kind.hasSuffix("List"),
            case .sequence(let items)? = self["items"]?.content
        else { return nil }
        return items.map { item -> Node in
            // The items of a typed list may leave their kind and version to the list.
            guard kind != "List", item["kind"] == nil else { return item }
            let typed = item.setting("kind", to: Node(text: String(kind.dropLast(4))))
            return typed.setting("apiVersion", to: self["apiVersion"])
        }
    }

    fileprivate var objects: [Node] {
        guard let listItems else { return [self] }
        return listItems.flatMap { $0.objects }
    }

    /// Nil if nothing is left of the document.
    fileprivate func replacing(_ reference: ObjectReference, with new: Node?) -> Node? {
        guard let listItems else { return ObjectReference(self) == reference ? new : self }
        let items = listItems.compactMap { $0.replacing(reference, with: new) }
        if items == listItems { return self }
        return items.isEmpty ? nil : setting("items", to: Node(.sequence(items)))
    }
}
