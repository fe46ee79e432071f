import Encoding
import EtcdProto
import Keyspace
import SwiftProtobuf

/// The decoded payload of a normal Raft entry.
///
/// etcd 3.5 and earlier write some requests in the v2 store's format, either in place of an
/// `InternalRaftRequest` or inside one. The relevant ones map to their v3 equivalents.
enum EntryCommand {
    /// A leader's first entry, or the replacement for a conf change proposed while one was pending.
    case empty
    case request(LogRequest)
    case setAttributes(MemberAttributes, of: MemberID)
    case setClusterVersion(ServerVersion)
    /// A v2 request that changes nothing.
    case nothing
    /// An entry that no compatible member writes.
    case unknown(String)

    init(decoding data: [UInt8]) {
        if data.isEmpty {
            self = .empty
        } else if let request = try? LogRequest(decoding: data, options: .logEntry) {
            if let other = request.other, other.hasV2 {
                self = EntryCommand(other.v2)
            } else {
                self = .request(request)
            }
        } else if let request = try? ServerV2Request(serializedBytes: data) {
            self = EntryCommand(request)
        } else {
            self = .unknown("neither a v3 nor a v2 request")
        }
    }

    private init(_ request: ServerV2Request) {
        switch request.method {
        case "SYNC", "QGET":
            self = .nothing
        case "PUT":
            self = EntryCommand(put: request.path, value: request.val)
        default:
            self = .unknown("v2 \(request.method) of \(request.path)")
        }
    }

    private init(put path: String, value: String) {
        let parts = path.split(separator: "/", omittingEmptySubsequences: false)
        if path == "/0/version", let version = ServerVersion(value) {
            self = .setClusterVersion(version)
        } else if parts.count == 5, path.hasPrefix("/0/members/"), parts[4] == "attributes",
            let member = MemberID(hex: parts[3]),
            let attributes = try? MemberAttributes(json: Array(value.utf8))
        {
            self = .setAttributes(attributes, of: member)
        } else {
            self = .unknown("v2 PUT of \(path)")
        }
    }

    /// Returns the cluster version that an encoded entry sets, if any, without decoding the rest.
    /// The request is field 1300, its version field 1.
    static func clusterVersion(in data: [UInt8]) -> ServerVersion? {
        guard case .bytes(let request)? = find(tag: 1300 << 3 | 2, in: data, data.indices),
            case .bytes(let version)? = find(tag: 1 << 3 | 2, in: data, request)
        else { return nil }
        return ServerVersion(String(decoding: data[version], as: UTF8.self))
    }

    /// The id of the request in an entry's bytes, without decoding the rest of it; nil when it has
    /// none. The header is field 100, its id field 1.
    static func requestID(in data: [UInt8]) -> UInt64? {
        guard case .bytes(let header)? = find(tag: 100 << 3 | 2, in: data, data.indices),
            case .varint(let id)? = find(tag: 1 << 3, in: data, header)
        else { return nil }
        return id
    }

    /// The lease that an entry's bytes revoke, if any. The request is field 9, its lease field 1.
    static func revokedLease(in data: [UInt8]) -> Int64? {
        guard case .bytes(let request)? = find(tag: 9 << 3 | 2, in: data, data.indices),
            case .varint(let id)? = find(tag: 1 << 3, in: data, request)
        else { return nil }
        return Int64(bitPattern: id)
    }

    /// The value of the first field with this tag. The search ends at a malformed field.
    private static func find(
        tag wanted: UInt64,
        in data: [UInt8],
        _ range: Range<Int>
    ) -> FieldScanner.Value? {
        var scanner = FieldScanner(data.span, range)
        while let tag = scanner.varint(data.span), let value = scanner.value(data.span, tag: tag) {
            if tag == wanted { return value }
        }
        return nil
    }
}
