import Raft

/// Builds a leaf, branch or freelist page.
struct BoltPageBuilder {
    private struct Element {
        /// A leaf element's flags, a branch element's child.
        let tag: UInt64
        let keyBytes: UInt32
        let valueBytes: UInt32
    }

    let kind: BoltFormat.PageKind
    private var elements: [Element] = []
    /// Keys and values in the order of the elements.
    private var data: [UInt8] = []
    /// The bytes that `reserve` has left out of `data`.
    private var omittedBytes = 0

    init(_ kind: BoltFormat.PageKind) {
        self.kind = kind
    }

    var count: Int { elements.count }

    /// The page's current size, without padding.
    var byteCount: Int {
        BoltFormat.headBytes + elements.count * BoltFormat.elementBytes + data.count + omittedBytes
    }

    var firstKey: ArraySlice<UInt8> {
        data.prefix(Int(elements.first?.keyBytes ?? 0))
    }

    /// Whether an element with `bytes` of key and value fits without overflowing the page.
    func hasRoom(for bytes: Int, pageSize: Int) -> Bool {
        byteCount + BoltFormat.elementBytes + bytes <= pageSize
    }

    /// Whether to end the leaf before a row of `bytes`. A leaf overflows into further pages while
    /// more than an eighth of it would be padding, since one row per leaf can double a file's size.
    func isFull(before bytes: Int, pageSize: Int) -> Bool {
        let padding = -byteCount & (pageSize - 1)
        guard BoltFormat.elementBytes + bytes > padding else { return false }
        return padding <= byteCount / 8
    }

    mutating func add(_ key: Span<UInt8>, _ value: Span<UInt8>, flags: UInt32) {
        addElement(key, value, flags: flags)
        data.append(copying: key)
        data.append(copying: value)
    }

    /// Takes the room of a row, but keeps only the page's first key.
    mutating func reserve(_ key: Span<UInt8>, _ value: Span<UInt8>, flags: UInt32) {
        if elements.isEmpty { data.append(copying: key) } else { omittedBytes += key.count }
        omittedBytes += value.count
        addElement(key, value, flags: flags)
    }

    private mutating func addElement(_ key: Span<UInt8>, _ value: Span<UInt8>, flags: UInt32) {
        elements.append(
            Element(
                tag: UInt64(flags),
                keyBytes: UInt32(key.count),
                valueBytes: UInt32(value.count)
            )
        )
    }

    mutating func add(_ key: ArraySlice<UInt8>, child: UInt64) {
        elements.append(Element(tag: child, keyBytes: UInt32(key.count), valueBytes: 0))
        data.append(contentsOf: key)
    }

    mutating func removeAll() {
        elements.removeAll(keepingCapacity: true)
        data.removeAll(keepingCapacity: data.count <= 1 << 16)
        omittedBytes = 0
    }

    /// Takes the first `number` elements of a branch out, as a page of their own.
    mutating func splitOff(_ number: Int) -> BoltPageBuilder {
        var front = BoltPageBuilder(kind)
        front.elements = Array(elements.prefix(number))
        let bytes = front.elements.reduce(0) { $0 + Int($1.keyBytes) + Int($1.valueBytes) }
        front.data = Array(data.prefix(bytes))
        elements.removeFirst(number)
        data.removeFirst(bytes)
        return front
    }

    /// Appends the encoded page, without padding. Omitted bytes become zeros.
    func write(id: UInt64, overflow: UInt32, to bytes: inout [UInt8]) {
        invariant(elements.count < 0xFFFF, "too many elements in a page: \(elements.count)")
        bytes.append(words: id, Self.word(UInt32(kind.rawValue) | UInt32(count) << 16, overflow))
        var distance = elements.count * BoltFormat.elementBytes
        for element in elements {
            if kind == .leaf {
                bytes.append(
                    words: Self.word(UInt32(truncatingIfNeeded: element.tag), UInt32(distance)),
                    Self.word(element.keyBytes, element.valueBytes)
                )
            } else {
                bytes.append(words: Self.word(UInt32(distance), element.keyBytes), element.tag)
            }
            distance += Int(element.keyBytes) + Int(element.valueBytes) - BoltFormat.elementBytes
        }
        bytes.append(contentsOf: data)
        bytes.append(zeros: omittedBytes)
    }

    /// Two consecutive little-endian fields as one.
    private static func word(_ first: UInt32, _ second: UInt32) -> UInt64 {
        UInt64(first) | UInt64(second) << 32
    }
}
