package import EtcdProto
package import Keyspace
import Raft

typealias BucketWrite = (bucket: Bucket, key: [UInt8], value: [UInt8]?)

// The records of etcd's `members`, `members_removed`, `cluster` and `meta` buckets.
extension Membership {
    private static let clusterVersionKey = Array("clusterVersion".utf8)
    private static let downgradeKey = Array("downgrade".utf8)
    private static let removedValue = Array("removed".utf8)

    /// Loads the membership as of the keyspace's last applied entry.
    init(restoring keyspace: Keyspace) throws(StartError) {
        try self.init { keyspace.bucketEntries($0) }
    }

    /// Loads the membership as of the view's last applied entry.
    package init(restoring view: any BackendView) throws(StartError) {
        try self.init { bucket throws(StartError) in
            var rows: [(key: [UInt8], value: [UInt8])] = []
            do throws(BackendError) {
                try view.scan(bucket, from: []) { key, value in
                    rows.append(([UInt8](copying: key), [UInt8](copying: value)))
                    return true
                }
            } catch {
                throw .backend(error)
            }
            return rows
        }
    }

    /// Whether the backend's last commit lists the member.
    package static func isStored(
        _ id: MemberID,
        in backend: any Backend
    ) throws(BackendError) -> Bool {
        try backend.get(.members, key(id)) != nil
    }

    init(
        rows: (Bucket) throws(StartError) -> [(key: [UInt8], value: [UInt8])]
    ) throws(StartError) {
        var members: [MemberInfo] = []
        for (key, value) in try rows(.members) {
            let member = try Membership.record(.members, key) { () throws(JSONError) in
                try MemberInfo(json: value)
            }
            members.append(member)
        }
        self.init(members: members)
        let meta = try rows(.meta)
        if let value = meta.first(where: { $0.key == MetaKey.confState })?.value {
            correctVotes(by: try Membership.confState(value))
        }
        for (key, _) in try rows(.membersRemoved) {
            let text = String(decoding: key, as: UTF8.self)
            guard let id = MemberID(hex: text) else {
                throw Membership.bad(.membersRemoved, key, "key is not a member ID")
            }
            markRemoved(id)
        }
        let cluster = try rows(.cluster)
        let key = Membership.clusterVersionKey
        if let value = cluster.first(where: { $0.key == key })?.value {
            guard let version = ServerVersion(String(decoding: value, as: UTF8.self)) else {
                throw Membership.bad(.cluster, key, "not a version")
            }
            setClusterVersion(version)
        }
        if let value = cluster.first(where: { $0.key == Membership.downgradeKey })?.value {
            setDowngrade(
                try Membership.record(.cluster, Membership.downgradeKey) { () throws(JSONError) in
                    try Downgrade(json: value)
                }
            )
        }
    }

    /// The stored Raft configuration; nil if it was never written.
    static func confState(of keyspace: Keyspace) throws(StartError) -> ConfState? {
        try keyspace.bucketValue(.meta, MetaKey.confState).map(confState)
    }

    private static func confState(_ value: [UInt8]) throws(StartError) -> ConfState {
        try record(.meta, MetaKey.confState) { () throws(JSONError) in try ConfState(json: value) }
    }

    var confState: ConfState {
        ConfState(voters: voters.map(\.id.node), learners: learners.map(\.id.node))
    }

    /// The writes that persist `change`. Call after applying it.
    func writes(for change: MembershipChange, confState: ConfState) -> [BucketWrite] {
        var writes = writesForMembers()
        if case .remove(let id) = change {
            writes.append((.members, Membership.key(id), nil))
            writes.append((.membersRemoved, Membership.key(id), Membership.removedValue))
        }
        writes.append((.meta, MetaKey.confState, confState.json))
        return writes
    }

    /// The writes that persist the members of a new cluster.
    func writesForFounding() -> [BucketWrite] {
        writesForMembers() + [(.meta, MetaKey.confState, confState.json)]
    }

    /// The writes that replace the records of `stored` with this membership. Keeps the downgrade
    /// record.
    func writes(replacing stored: Membership) -> [BucketWrite] {
        var writes: [BucketWrite] = []
        for member in stored.members { writes.append((.members, Membership.key(member.id), nil)) }
        for id in stored.removed { writes.append((.membersRemoved, Membership.key(id), nil)) }
        for id in removed {
            writes.append((.membersRemoved, Membership.key(id), Membership.removedValue))
        }
        return writes + writesForFounding() + writesForClusterVersion()
    }

    /// Rewrites every member, even if only one changed, to repair wrong records that arrived in a
    /// snapshot (see `correctVotes`).
    private func writesForMembers() -> [BucketWrite] {
        members.map { (.members, Membership.key($0.id), $0.json) }
    }

    /// Includes the schema version. Every member publishes its attributes at startup, so this adds
    /// the record to a backend that lacks it.
    func writesForAttributes() -> [BucketWrite] {
        writesForMembers() + [writeForSchema()]
    }

    func writesForClusterVersion() -> [BucketWrite] {
        let version = clusterVersion.map { Array($0.description.utf8) }
        return [(.cluster, Membership.clusterVersionKey, version), writeForSchema()]
    }

    /// The schema version follows the cluster version. The record is the only schema change in 3.6,
    /// so a downgrade deletes it.
    func writeForSchema() -> BucketWrite {
        let version = clusterVersion.flatMap { $0 >= .firstWithSchema ? $0 : nil }
        return (.meta, MetaKey.storageVersion, version.map { Array($0.description.utf8) })
    }

    func writesForDowngrade() -> [BucketWrite] {
        [(.cluster, Membership.downgradeKey, downgrade?.json)]
    }

    private static func key(_ id: MemberID) -> [UInt8] {
        Array(id.description.utf8)
    }

    private static func record<Value>(
        _ bucket: Bucket,
        _ key: [UInt8],
        _ read: () throws(JSONError) -> Value
    ) throws(StartError) -> Value {
        do {
            return try read()
        } catch {
            throw bad(bucket, key, error.description)
        }
    }

    private static func bad(_ bucket: Bucket, _ key: [UInt8], _ reason: String) -> StartError {
        .badRecord(
            bucket: bucket.rawValue,
            key: String(decoding: key, as: UTF8.self),
            reason: reason
        )
    }
}

// `{"voters":[1,2],"learners":[3],"auto_leave":false}`: Go's form of raftpb.ConfState, empty lists
// left out.
extension ConfState {
    package var json: [UInt8] {
        var writer = JSONWriter()
        for (name, nodes) in [
            ("voters", voters), ("learners", learners), ("voters_outgoing", votersOutgoing),
            ("learners_next", learnersNext),
        ] where !nodes.isEmpty {
            writer.field(name, nodes.map(\.rawValue))
        }
        writer.field("auto_leave", autoLeave)
        return writer.finished()
    }

    init(json bytes: [UInt8]) throws(JSONError) {
        let fields = try decodeJSON(Fields.self, from: bytes)
        func nodes(_ ids: [UInt64]?) -> [NodeID] { ids?.map { NodeID(rawValue: $0) } ?? [] }
        self.init(
            voters: nodes(fields.voters),
            learners: nodes(fields.learners),
            votersOutgoing: nodes(fields.votersOutgoing),
            learnersNext: nodes(fields.learnersNext),
            autoLeave: fields.autoLeave ?? false
        )
    }

    private struct Fields: Decodable {
        let voters, learners, votersOutgoing, learnersNext: [UInt64]?
        let autoLeave: Bool?
    }
}
