internal import Encoding
package import EtcdProto
package import SwiftProtobuf

/// The request in a log entry: an encoded `InternalRaftRequest`, and what it says.
package final class LogRequest: Sendable {
    package enum Content: Sendable {
        case keys(KeyRequest)
        /// Leases, users, alarms, compactions and the cluster's own commands.
        case other(InternalRaftRequest)
    }

    package let data: [UInt8]
    package let id: UInt64
    /// The user whose permissions every member checks when it applies the entry.
    package let identity: AuthIdentity
    package let content: Content

    /// A deeper transaction must first pass SwiftProtobuf's limit on nesting.
    private static let uncheckedDepth = 32

    /// A request about keys that is not in canonical form is first brought into it.
    package init(decoding data: [UInt8], options: BinaryDecodingOptions) throws {
        var data = data
        var decoded = CanonicalDecoder(data: data).entry(depth: Self.uncheckedDepth)
        if decoded == nil {
            let request = try InternalRaftRequest(serializedBytes: data, options: options)
            guard request.isAboutKeys else {
                (self.data, id, identity) = (data, request.header.id, request.identity)
                content = .other(request)
                return
            }
            data = try Self.canonical(data, options)
            decoded = CanonicalDecoder(data: data).entry(depth: .max)
        }
        guard let decoded else { throw BinaryDecodingError.malformedProtobuf }
        (self.data, id, identity) = (data, decoded.id, decoded.identity)
        content = .keys(decoded.request)
    }

    package convenience init(_ request: InternalRaftRequest) throws {
        let data: [UInt8] = try request.serializedBytes()
        if request.isAboutKeys {
            try self.init(decoding: data, options: .logEntry)
        } else {
            self.init(other: request, encoded: data)
        }
    }

    private init(other request: InternalRaftRequest, encoded: [UInt8]) {
        (data, id, identity) = (encoded, request.header.id, request.identity)
        content = .other(request)
    }

    /// Puts a client's encoded request into an entry.
    package convenience init(
        _ kind: KeyRequest.Kind,
        clientRequest body: Span<UInt8>,
        id: UInt64,
        identity: AuthIdentity
    ) throws {
        var header: [UInt8] = []
        header.reserveCapacity(identity.name.utf8.count + 32)
        header.appendField(1, varint: id)
        if !identity.name.isEmpty { header.appendField(2, bytes: identity.name.utf8) }
        if identity.revision != 0 { header.appendField(3, varint: identity.revision) }
        var data: [UInt8] = []
        data.reserveCapacity(fieldSize(length: body.count) + fieldSize(length: header.count) + 1)
        let field = UInt8(CanonicalDecoder.firstRequestField + kind.rawValue)
        data.appendFieldHeader(field, length: body.count)
        unsafe body.withUnsafeBufferPointer { unsafe data.append(contentsOf: $0) }
        data.append(varint: CanonicalDecoder.headerField << 3 | 2)
        data.append(varint: UInt64(header.count))
        data.append(contentsOf: header)
        var options = BinaryDecodingOptions.clientRequest
        options.messageDepthLimit += 1
        try self.init(decoding: data, options: options)
    }

    /// Nil if the request is about keys.
    package var other: InternalRaftRequest? {
        if case .other(let request) = content { request } else { nil }
    }

    /// The header and one operation, without unknown fields.
    private static func canonical(_ data: [UInt8], _ options: BinaryDecodingOptions) throws
        -> [UInt8]
    {
        var options = options
        options.discardUnknownFields = true
        let request = try InternalRaftRequest(serializedBytes: data, options: options)
        var result = InternalRaftRequest()
        result.header = request.header
        if request.hasPut {
            result.put = request.put
        } else if request.hasTxn {
            result.txn = request.txn
        } else if request.hasDeleteRange {
            result.deleteRange = request.deleteRange
        } else {
            result.range = request.range
        }
        return try result.serializedBytes()
    }
}

extension InternalRaftRequest {
    fileprivate var isAboutKeys: Bool { (hasPut || hasTxn || hasDeleteRange || hasRange) && !hasV2 }
}
