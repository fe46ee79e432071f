import Encoding

/// The fields of a built-in Kubernetes object, which is stored as protobuf. A path is a list of
/// field numbers, from the `generated.proto` files of Kubernetes.
struct RegistryValue {
    private static let magic = Array("k8s\0".utf8)
    /// The field of the envelope that holds the object.
    private static let objectField: UInt64 = 2

    private let bytes: [UInt8]
    /// The message in which paths begin.
    private let message: Range<Int>

    /// Nil if the value is encrypted, or has another format.
    init?(_ bytes: [UInt8]) {
        guard bytes.starts(with: Self.magic),
            let object = RegistryValue(bytes, Self.magic.count..<bytes.count)
                .messages([Self.objectField]).last
        else { return nil }
        self = object
    }

    private init(_ bytes: [UInt8], _ message: Range<Int>) {
        (self.bytes, self.message) = (bytes, message)
    }

    /// Every occurrence of a field.
    func messages(_ path: [UInt64]) -> [RegistryValue] {
        values(path).compactMap { value in
            if case .bytes(let range) = value { RegistryValue(bytes, range) } else { nil }
        }
    }

    /// Kubernetes writes unset texts as empty ones, so those are left out.
    func texts(_ path: [UInt64]) -> [String] {
        messages(path).filter { !$0.message.isEmpty }
            .map { String(decoding: bytes[$0.message], as: UTF8.self) }
    }

    func text(_ path: [UInt64]) -> String? { texts(path).last }

    func numbers(_ path: [UInt64]) -> [Int64] {
        values(path).compactMap { value in
            if case .varint(let number) = value { Int64(truncatingIfNeeded: number) } else { nil }
        }
    }

    /// The stored value with another text in a field that it already has.
    func replacing(_ path: [UInt64], with text: String) -> [UInt8] {
        let envelope = Self.magic.count..<bytes.count
        return Self.magic + replacing([Self.objectField] + path, in: envelope, Array(text.utf8))
    }

    private func replacing(_ path: [UInt64], in range: Range<Int>, _ new: [UInt8]) -> [UInt8] {
        guard let number = path.first else { return new }
        let content = bytes
        let span = content.span
        var scanner = FieldScanner(span, range)
        var (result, start): ([UInt8], Int) = ([], range.lowerBound)
        while let field = scanner.next(span) {
            if field.number == number, case .bytes(let inner) = field.value {
                let changed = replacing(Array(path.dropFirst()), in: inner, new)
                result += Self.varint(number << 3 | 2) + Self.varint(UInt64(changed.count))
                result += changed
            } else {
                result += content[start..<scanner.position]
            }
            start = scanner.position
        }
        return result + content[start..<range.upperBound]
    }

    private static func varint(_ number: UInt64) -> [UInt8] {
        number < 0x80 ? [UInt8(number)] : [UInt8(number & 0x7F | 0x80)] + varint(number >> 7)
    }

    private func values(_ path: [UInt64]) -> [FieldScanner.Value] {
        let content = bytes
        let span = content.span
        var found: [FieldScanner.Value] = [.bytes(message)]
        for number in path {
            var inner: [FieldScanner.Value] = []
            for case .bytes(let range) in found {
                var scanner = FieldScanner(span, range)
                while let field = scanner.next(span) {
                    if field.number == number { inner.append(field.value) }
                }
            }
            found = inner
        }
        return found
    }
}
