import Foundation
import FoundationXML

/// What a store answers, as elements in elements. Anything else of XML is left out.
final class XMLTree {
    let name: String
    private(set) var text = ""
    private(set) var children: [XMLTree] = []

    private init(name: String) { self.name = name }

    /// The text of the first element of that name in this one.
    subscript(name: String) -> String? { child(name)?.text }

    func child(_ name: String) -> XMLTree? {
        children.first { $0.name == name }
    }

    /// Nil for what is no XML, or deeper than any answer.
    convenience init?(_ bytes: [UInt8]) {
        let reader = Reader()
        // Some stores send whitespace to keep the connection open while they complete an upload.
        let document = bytes.drop { $0 <= UInt8(ascii: " ") }
        let parser = XMLParser(data: Data(document))
        parser.shouldProcessNamespaces = true
        parser.delegate = reader
        guard parser.parse(), let root = reader.root else { return nil }
        self.init(name: root.name)
        (text, children) = (root.text, root.children)
    }

    private final class Reader: NSObject, XMLParserDelegate {
        private static let depthMax = 16
        var root: XMLTree?
        private var open: [XMLTree] = []

        func parser(
            _ parser: XMLParser,
            didStartElement name: String,
            namespaceURI: String?,
            qualifiedName: String?,
            attributes: [String: String]
        ) {
            guard open.count < Reader.depthMax else { return parser.abortParsing() }
            let element = XMLTree(name: name)
            open.last?.children.append(element)
            root = root ?? element
            open.append(element)
        }

        func parser(_ parser: XMLParser, foundCharacters text: String) {
            open.last?.text += text
        }

        func parser(
            _ parser: XMLParser,
            didEndElement name: String,
            namespaceURI: String?,
            qualifiedName: String?
        ) {
            open.removeLast()
        }
    }
}
