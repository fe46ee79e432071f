import Encoding
import EtcdProto
import FoundationEssentials
import Keyspace
package import NIOCore
import SwiftProtobuf

/// Writes an encoded `RangeResponse` as JSON, with the same bytes as SwiftProtobuf. That would copy
/// every record into a message first, and append its Base64 byte by byte.
package struct RangeJSON {
    private var text: [UInt8] = []

    /// About what the names and numbers of a record take, or of the response around them.
    private static let overhead = 128

    /// Nil if the message is malformed.
    package static func encode(_ message: ByteBuffer) -> [UInt8]? {
        var json = RangeJSON()
        return json.write(response: message.readableBytesUInt8Span) ? json.text : nil
    }

    private mutating func write(response bytes: Span<UInt8>) -> Bool {
        var header: Range<Int>?
        var records: [Range<Int>] = []
        var (hasMore, count) = (false, Int64(0))
        var scanner = FieldScanner(bytes, 0..<bytes.count)
        while !scanner.isAtEnd {
            switch scanner.next(bytes) {
            case (1, .bytes(let range))?: header = range
            case (2, .bytes(let range))?: records.append(range)
            case (3, .varint(let flag))?: hasMore = flag != 0
            case (4, .varint(let number))?: count = Int64(bitPattern: number)
            default: return false
            }
        }
        text.reserveCapacity(bytes.count / 3 * 4 + (records.count + 2) * Self.overhead)
        write("{")
        if let header, !write(header: bytes.extracting(header)) { return false }
        if !records.isEmpty {
            write(#""kvs":["#)
            for record in records where !write(record: bytes.extracting(record)) { return false }
            close("],")
        }
        if hasMore { write(#""more":true,"#) }
        write(#""count":""#, count)
        close("}")
        return true
    }

    private mutating func write(header bytes: Span<UInt8>) -> Bool {
        guard let header = try? ResponseHeader(serializedBytes: [UInt8](copying: bytes)),
            let json: [UInt8] = try? header.jsonUTF8Bytes(options: GatewayJSON.options)
        else { return false }
        write(#""header":"#)
        text += json
        write(",")
        return true
    }

    private mutating func write(record bytes: Span<UInt8>) -> Bool {
        guard let fields = RecordFields(bytes) else { return false }
        write("{")
        write(#""key":""#, bytes.extracting(fields.key))
        write(#""create_revision":""#, fields.createRevision)
        write(#""mod_revision":""#, fields.modRevision)
        write(#""version":""#, fields.version)
        write(#""value":""#, bytes.extracting(fields.value))
        write(#""lease":""#, fields.lease)
        close("},")
        return true
    }

    // MARK: Fields, which are left out if they are zero or empty

    private mutating func write(_ opening: StaticString, _ number: Int64) {
        guard number != 0 else { return }
        write(opening)
        text += String(number).utf8
        write(#"","#)
    }

    private mutating func write(_ opening: StaticString, _ bytes: Span<UInt8>) {
        guard !bytes.isEmpty else { return }
        write(opening)
        let digits = unsafe bytes.withUnsafeBufferPointer { unsafe Data(buffer: $0) }
            .base64EncodedData()
        unsafe digits.withUnsafeBytes { unsafe text.append(contentsOf: $0) }
        write(#"","#)
    }

    /// Ends an object or array, without the comma after its last element.
    private mutating func close(_ ending: StaticString) {
        if text.last == UInt8(ascii: ",") { text.removeLast() }
        write(ending)
    }

    private mutating func write(_ literal: StaticString) {
        literal.withUTF8Buffer { unsafe text.append(contentsOf: $0) }
    }
}
