package import SwiftProtobuf

/// What an `etcd-member` adds to a Status response.
///
/// The fields follow etcd's in the same message, so a probe needs no further request, and other
/// clients skip them. They stay out of `rpc.proto`, which is etcd's and defines the gateway's JSON.
package struct MemberReport: SwiftProtobuf.Message, Equatable {
    package static let protoMessageName = "etcdmember.MemberReport"

    /// Set only at the connection limit, and for the root role, as are `address` and `held`.
    package var limit: Int64 = 0
    /// The address that holds most connections, without a port.
    package var address = ""
    /// The number of its connections.
    package var held: Int64 = 0
    /// The memory of the key index, its part that is history, and its limit. Zero up to 0.6.0.
    package var indexBytes: Int64 = 0
    package var indexHistoryBytes: Int64 = 0
    package var indexLimit: Int64 = 0
    package var unknownFields = SwiftProtobuf.UnknownStorage()

    package init() {}

    /// Nil if the response has no report.
    package init?(in status: StatusResponse) {
        guard status.unknownFields != SwiftProtobuf.UnknownStorage(),
            let bytes: [UInt8] = try? status.serializedBytes(),
            var report = try? MemberReport(serializedBytes: bytes)
        else { return nil }
        report.unknownFields = SwiftProtobuf.UnknownStorage()
        self = report
    }

    package func add(to status: inout StatusResponse) {
        do {
            let bytes: [UInt8] = try serializedBytes()
            try status.merge(serializedBytes: bytes)
        } catch {
            fatalError("cannot encode a member's report: \(error)")
        }
    }

    package mutating func decodeMessage<D: SwiftProtobuf.Decoder>(decoder: inout D) throws {
        while let number = try decoder.nextFieldNumber() {
            switch number {
            case 1000: try decoder.decodeSingularInt64Field(value: &limit)
            case 1001: try decoder.decodeSingularStringField(value: &address)
            case 1002: try decoder.decodeSingularInt64Field(value: &held)
            case 1003: try decoder.decodeSingularInt64Field(value: &indexBytes)
            case 1004: try decoder.decodeSingularInt64Field(value: &indexHistoryBytes)
            case 1005: try decoder.decodeSingularInt64Field(value: &indexLimit)
            default: break
            }
        }
    }

    package func traverse<V: SwiftProtobuf.Visitor>(visitor: inout V) throws {
        try visitor.visitSingularInt64Field(value: limit, fieldNumber: 1000)
        try visitor.visitSingularStringField(value: address, fieldNumber: 1001)
        try visitor.visitSingularInt64Field(value: held, fieldNumber: 1002)
        try visitor.visitSingularInt64Field(value: indexBytes, fieldNumber: 1003)
        try visitor.visitSingularInt64Field(value: indexHistoryBytes, fieldNumber: 1004)
        try visitor.visitSingularInt64Field(value: indexLimit, fieldNumber: 1005)
        try unknownFields.traverse(visitor: &visitor)
    }

    package func isEqualTo(message: any SwiftProtobuf.Message) -> Bool {
        (message as? MemberReport) == self
    }
}
