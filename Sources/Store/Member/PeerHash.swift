package import EtcdProto
package import Keyspace

/// The checksum of a member's keyspace, as members exchange it at `/members/hashkv`: in the
/// JSON of Go's protobuf structs, where what is zero is left out:
///
///     {"header":{"cluster_id":1,"member_id":2,"revision":9,"raft_term":3},
///      "hash":4,"compact_revision":-1,"hash_revision":9}
package struct PeerHash: Hashable, Sendable {
    package let hash: KeyspaceHash
    package let clusterID: ClusterID
    package let memberID: MemberID
    /// The member's current revision.
    package let revision: Int64
    package let term: UInt64

    package init(
        _ hash: KeyspaceHash,
        clusterID: ClusterID,
        memberID: MemberID,
        revision: Int64,
        term: UInt64
    ) {
        self.hash = hash
        self.clusterID = clusterID
        self.memberID = memberID
        self.revision = revision
        self.term = term
    }

    package var json: [UInt8] {
        var header = JSONWriter()
        header.fieldUnlessZero("cluster_id", clusterID.rawValue)
        header.fieldUnlessZero("member_id", memberID.rawValue)
        header.fieldUnlessZero("revision", revision)
        header.fieldUnlessZero("raft_term", term)
        var writer = JSONWriter()
        writer.field("header", header)
        writer.fieldUnlessZero("hash", hash.hash)
        writer.fieldUnlessZero("compact_revision", hash.compactRevision)
        writer.fieldUnlessZero("hash_revision", hash.hashedRevision)
        return writer.finished()
    }

    /// etcd 3.5.1 omits the member ID and the hashed revision.
    package init(json bytes: [UInt8]) throws(JSONError) {
        let fields = try decodeJSON(Fields.self, from: bytes)
        clusterID = ClusterID(rawValue: fields.header?.clusterId ?? 0)
        memberID = MemberID(rawValue: fields.header?.memberId ?? 0)
        revision = fields.header?.revision ?? 0
        term = fields.header?.raftTerm ?? 0
        hash = KeyspaceHash(
            hash: fields.hash ?? 0,
            compactRevision: fields.compactRevision ?? 0,
            hashedRevision: fields.hashRevision ?? 0
        )
    }

    private struct Fields: Decodable {
        struct Header: Decodable {
            let clusterId, memberId, raftTerm: UInt64?
            let revision: Int64?
        }

        let header: Header?
        let hash: UInt32?
        let compactRevision, hashRevision: Int64?
    }
}

/// The request body: `{"revision":9}`, where 0 or no field means the current revision.
extension PeerHash {
    package static func question(_ revision: Int64) -> [UInt8] {
        var writer = JSONWriter()
        writer.fieldUnlessZero("revision", revision)
        return writer.finished()
    }

    package static func revision(inQuestion bytes: [UInt8]) throws(JSONError) -> Int64 {
        struct Request: Decodable { let revision: Int64? }
        return try decodeJSON(Request.self, from: bytes).revision ?? 0
    }
}

extension JSONWriter {
    fileprivate mutating func fieldUnlessZero(_ name: String, _ number: some FixedWidthInteger) {
        if number != 0 { field(name, number) }
    }
}
