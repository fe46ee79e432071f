package import Controller
package import DiskIO
import Encoding

/// The envelope of every state file, a JSON object with a format number and a checksum:
/// `{"format":4,"crc32c":"0a1b2c3d","body":{ ... }}`.
///
/// The prefix has a fixed layout, so the checksum covers exact bytes and needs no canonical JSON.
/// An unknown format is rejected, never guessed at.
package enum StateFile {
    package static let format = 4
    /// The oldest format that is read. It differs from `format` only in its number.
    private static let oldestFormat = 3
    /// A record holds up to four copies of the spec. A spec file may be 1 MiB, which JSON can
    /// double.
    private static let maxSize = 32 << 20

    /// Why a file that exists cannot be used.
    package struct Unusable: Error, Hashable {
        package let reason: String
        /// The file may be intact, and must not be replaced by an older copy.
        package var isTooNew = false
    }

    package static func encode(_ value: some Encodable) -> [UInt8] {
        let body = JSON.encode(value, pretty: true)
        return Array("{\"format\":\(format),\"crc32c\":\"\(checksum(body[...]))\",\"body\":".utf8)
            + body + Array("}\n".utf8)
    }

    package static func decode<Value: Decodable>(
        _ type: Value.Type,
        from bytes: [UInt8]
    ) throws(Unusable) -> Value {
        let json = try body(of: bytes)
        do {
            return try JSON.decode(type, from: json)
        } catch {
            throw Unusable(reason: "cannot decode the content: \(error)")
        }
    }

    private static func body(of bytes: [UInt8]) throws(Unusable) -> ArraySlice<UInt8> {
        var rest = bytes[...]
        guard take("{\"format\":", from: &rest) else {
            throw Unusable(reason: "not a state file")
        }
        let digits = rest.prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        rest = rest.dropFirst(digits.count)
        guard let found = Int(String(decoding: digits, as: UTF8.self)) else {
            throw Unusable(reason: "not a state file")
        }
        guard (oldestFormat...format).contains(found) else {
            let (age, limit) = found > format ? ("newer", format) : ("older", oldestFormat)
            let reason = "format \(found) is \(age) than the supported format \(limit)"
            throw Unusable(reason: reason, isTooNew: found > format)
        }
        guard take(",\"crc32c\":\"", from: &rest) else {
            throw Unusable(reason: "the file is corrupt")
        }
        let sum = String(decoding: rest.prefix(8), as: UTF8.self)
        rest = rest.dropFirst(8)
        guard take("\",\"body\":", from: &rest), rest.suffix(2).elementsEqual("}\n".utf8) else {
            throw Unusable(reason: "the file is corrupt")
        }
        let body = rest.dropLast(2)
        guard checksum(body) == sum else {
            throw Unusable(reason: "checksum mismatch")
        }
        return body
    }

    /// The file's JSON, checked but not decoded; nil if the file does not exist.
    package static func body(at path: String, on disk: any Disk) throws(OperatorError) -> [UInt8]? {
        guard let bytes = try read(path, on: disk) else { return nil }
        do throws(Unusable) {
            return Array(try body(of: bytes))
        } catch {
            throw failure(error, at: path)
        }
    }

    /// Nil if the file does not exist.
    package static func load<Value: Decodable>(
        _ type: Value.Type,
        at path: String,
        on disk: any Disk
    ) throws(OperatorError) -> Value? {
        try read(path, on: disk).map { bytes throws(OperatorError) in
            try decode(type, from: bytes, at: path)
        }
    }

    /// The file's content; nil if it does not exist.
    package static func read(_ path: String, on disk: any Disk) throws(OperatorError) -> [UInt8]? {
        do throws(DiskError) {
            return try disk.read(path, maxSize: maxSize)
        } catch {
            if error.kind == .notFound { return nil }
            throw OperatorError(state: error)
        }
    }

    /// - Parameter path: The file's path, for error messages.
    package static func decode<Value: Decodable>(
        _ type: Value.Type,
        from bytes: [UInt8],
        at path: String
    ) throws(OperatorError) -> Value {
        do throws(Unusable) {
            return try decode(type, from: bytes)
        } catch {
            throw failure(error, at: path)
        }
    }

    private static func failure(_ error: Unusable, at path: String) -> OperatorError {
        let restore =
            "restore it from a copy if you have one (\(path).previous is the previous version)"
        return OperatorError(
            .state,
            "cannot load the state file: \(error.reason)",
            at: path,
            remedy: error.isTooNew ? "upgrade the operator" : restore
        )
    }

    /// Replaces the file atomically and durably. The old content, if readable, is kept as
    /// `<path>.previous`.
    package static func save(
        _ value: some Encodable,
        at path: String,
        on disk: any Disk
    ) throws(OperatorError) {
        try save(bytes: encode(value), at: path, on: disk)
    }

    /// Like `save(_:at:on:)`, for bytes that are already encoded.
    package static func save(
        bytes: [UInt8],
        at path: String,
        on disk: any Disk
    ) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            if let before = try? disk.read(path, maxSize: maxSize) {
                try disk.replace(path + ".previous", with: before)
            }
            try disk.replace(path, with: bytes)
        }
    }

    private static func checksum(_ bytes: ArraySlice<UInt8>) -> String {
        var sum = CRC32C()
        sum.update(Array(bytes))
        return paddedHexadecimal(sum.value)
    }

    private static func take(_ text: String, from rest: inout ArraySlice<UInt8>) -> Bool {
        guard rest.starts(with: text.utf8) else { return false }
        rest = rest.dropFirst(text.utf8.count)
        return true
    }
}
