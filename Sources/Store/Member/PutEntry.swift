import Encoding
package import EtcdProto
import FoundationEssentials
import SwiftProtobuf

/// Encodes and decodes the log entry of a put directly. SwiftProtobuf visits all 33 fields of an
/// `InternalRaftRequest` through unspecialized generics. Both functions return nil for anything
/// unusual, which is then left to SwiftProtobuf.
package enum PutEntry {
    private static let putTag: UInt64 = 4 << 3 | 2
    private static let headerTag: UInt64 = 100 << 3 | 2

    /// The bytes that SwiftProtobuf would write. The request must hold only one operation.
    package static func encode(_ request: InternalRaftRequest) -> [UInt8]? {
        guard request.hasPut, request.hasHeader, request.id == 0 else { return nil }
        let (put, header) = (request.put, request.header)
        guard request.unknownFields.data.isEmpty, put.unknownFields.data.isEmpty,
            header.unknownFields.data.isEmpty, header.requesterMemberID == 0
        else { return nil }
        let lease = UInt64(bitPattern: put.lease)
        var putSize = size(length: put.key.count) + size(length: put.value.count)
        putSize += size(varint: lease)
        if put.prevKv { putSize += 2 }
        if put.ignoreValue { putSize += 2 }
        if put.ignoreLease { putSize += 2 }
        var headerSize = size(varint: header.id) + size(length: header.username.utf8.count)
        headerSize += size(varint: header.authRevision)

        var bytes: [UInt8] = []
        // The header's tag takes two bytes.
        bytes.reserveCapacity(fieldSize(length: putSize) + fieldSize(length: headerSize) + 1)
        bytes.append(varint: putTag)
        bytes.append(varint: UInt64(putSize))
        if !put.key.isEmpty { bytes.appendField(1, bytes: put.key) }
        if !put.value.isEmpty { bytes.appendField(2, bytes: put.value) }
        if lease != 0 { bytes.appendField(3, varint: lease) }
        if put.prevKv { bytes.appendField(4, flag: true) }
        if put.ignoreValue { bytes.appendField(5, flag: true) }
        if put.ignoreLease { bytes.appendField(6, flag: true) }
        bytes.append(varint: headerTag)
        bytes.append(varint: UInt64(headerSize))
        if header.id != 0 { bytes.appendField(1, varint: header.id) }
        if !header.username.isEmpty { bytes.appendField(2, bytes: header.username.utf8) }
        if header.authRevision != 0 { bytes.appendField(3, varint: header.authRevision) }
        return bytes
    }

    /// The request in an entry that consists of a put and then a header.
    package static func decode(_ bytes: [UInt8]) -> InternalRaftRequest? {
        var scanner = FieldScanner(bytes.span, bytes.indices)
        guard let firstTag = scanner.varint(bytes.span), firstTag == putTag,
            let putRange = scanner.lengthDelimited(bytes.span),
            let secondTag = scanner.varint(bytes.span), secondTag == headerTag,
            let headerRange = scanner.lengthDelimited(bytes.span), scanner.isAtEnd,
            let header = decodeHeader(bytes, headerRange), let put = decodePut(bytes, putRange)
        else { return nil }
        var request = InternalRaftRequest()
        request.put = put
        request.header = header
        return request
    }

    private static func decodePut(_ bytes: [UInt8], _ range: Range<Int>) -> PutRequest? {
        var put = PutRequest()
        var scanner = FieldScanner(bytes.span, range)
        while !scanner.isAtEnd {
            guard let field = scanner.next(bytes.span) else { return nil }
            switch (field.number, field.value) {
            case (1, .bytes(let key)): put.key = data(bytes[key])
            case (2, .bytes(let value)): put.value = data(bytes[value])
            case (3, .varint(let lease)): put.lease = Int64(bitPattern: lease)
            case (4, .varint(let flag)): put.prevKv = flag != 0
            case (5, .varint(let flag)): put.ignoreValue = flag != 0
            case (6, .varint(let flag)): put.ignoreLease = flag != 0
            default: return nil
            }
        }
        return put
    }

    private static func decodeHeader(_ bytes: [UInt8], _ range: Range<Int>) -> RequestHeader? {
        var header = RequestHeader()
        var scanner = FieldScanner(bytes.span, range)
        while !scanner.isAtEnd {
            guard let field = scanner.next(bytes.span) else { return nil }
            switch (field.number, field.value) {
            case (1, .varint(let id)): header.id = id
            case (2, .bytes(let text)):
                guard let name = String(validating: bytes[text], as: UTF8.self) else { return nil }
                header.username = name
            case (3, .varint(let revision)): header.authRevision = revision
            default: return nil
            }
        }
        return header
    }

    /// Avoids `Data`'s generic initializer for sequences.
    private static func data(_ bytes: ArraySlice<UInt8>) -> Data {
        unsafe bytes.withUnsafeBufferPointer { unsafe Data(buffer: $0) }
    }

    // proto3 leaves out fields that are empty or zero.
    private static func size(length: Int) -> Int { length == 0 ? 0 : fieldSize(length: length) }
    private static func size(varint: UInt64) -> Int { varint == 0 ? 0 : fieldSize(varint: varint) }
}
