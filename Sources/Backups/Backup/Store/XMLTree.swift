private import CExpat

/// The elements and text of a store's response. Attributes and namespaces are dropped.
final class XMLTree {
    let name: String
    private(set) var children: [XMLTree] = []
    private var utf8: [UInt8] = []

    private init(name: String) { self.name = name }

    var text: String { String(decoding: utf8, as: UTF8.self) }

    /// The text of the first element of that name in this one.
    subscript(name: String) -> String? { child(name)?.text }

    func child(_ name: String) -> XMLTree? {
        children.first { $0.name == name }
    }

    /// Nil if the bytes are not XML, or are nested deeper than any response.
    convenience init?(_ bytes: [UInt8]) {
        // Some stores send whitespace to keep the connection open while they complete an upload.
        let document = bytes.drop { $0 <= UInt8(ascii: " ") }.map { CChar(bitPattern: $0) }
        guard let root = Reader.root(of: document) else { return nil }
        self.init(name: root.name)
        (utf8, children) = (root.utf8, root.children)
    }

    /// Builds the tree from Expat's callbacks.
    private final class Reader {
        private static let maxDepth = 16
        private var root: XMLTree?
        private var open: [XMLTree] = []
        private var isTooDeep = false

        static func root(of document: [CChar]) -> XMLTree? {
            guard let count = Int32(exactly: document.count),
                let parser = unsafe XML_ParserCreate(nil)
            else { return nil }
            defer { unsafe XML_ParserFree(parser) }
            let reader = Reader()
            unsafe XML_SetUserData(parser, Unmanaged.passUnretained(reader).toOpaque())
            unsafe XML_SetStartElementHandler(parser) { context, name, _ in
                guard let name = unsafe name else { return }
                unsafe Reader.of(context)?.start(String(cString: name))
            }
            unsafe XML_SetEndElementHandler(parser) { context, _ in
                _ = unsafe Reader.of(context)?.open.popLast()
            }
            unsafe XML_SetCharacterDataHandler(parser) { context, text, count in
                let bytes = unsafe Array(UnsafeRawBufferPointer(start: text, count: Int(count)))
                unsafe Reader.of(context)?.open.last?.utf8 += bytes
            }
            let status = unsafe XML_Parse(parser, document, count, 1)
            return status == XML_STATUS_OK && !reader.isTooDeep ? reader.root : nil
        }

        private static func of(_ context: UnsafeMutableRawPointer?) -> Reader? {
            guard let context = unsafe context else { return nil }
            return unsafe Unmanaged<Reader>.fromOpaque(context).takeUnretainedValue()
        }

        private func start(_ qualifiedName: String) {
            if open.count == Self.maxDepth { isTooDeep = true }
            if isTooDeep { return }
            let element = XMLTree(name: String(qualifiedName.split(separator: ":").last ?? ""))
            open.last?.children.append(element)
            root = root ?? element
            open.append(element)
        }
    }
}
