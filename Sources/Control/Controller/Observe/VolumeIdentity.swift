package import ClusterAPI
package import ClusterModel

/// The identity and record copy found on one member's volume. Agents send it, so new fields are
/// optional.
package struct VolumeIdentity: Sendable, Codable {
    /// The member that the volume is named after.
    package var name: String
    /// The member name and cluster UID in the volume's marker file.
    package var stampedMember: String?
    package var stampedUID: String?
    package var copy: ClusterRecord?
    /// The volume has data, but no marker file or no record copy.
    package var hasUnidentifiedData = false

    package init(name: String) {
        self.name = name
    }
}

extension ClusterRecord {
    /// The record according to the members' volumes, if they agree. Every member counts as
    /// launched in it, which only makes the planner more cautious.
    ///
    /// - Parameters:
    ///   - trashed: The members whose data is in the trash.
    ///   - loggedOwner: The member whose WAL is on the volume with this name, if that is known.
    package static func rebuild(
        _ cluster: ClusterName,
        from traces: [VolumeIdentity],
        trashed: [String],
        loggedOwner: (String, ClusterRecord) throws(OperatorError) -> String?
    ) throws(OperatorError) -> ClusterRecord? {
        // Unidentified data may belong to any cluster. An empty volume contradicts nothing.
        if traces.contains(where: \.hasUnidentifiedData) { return nil }
        let copies = traces.compactMap(\.copy)
        let uids = Set(copies.map(\.uid)).union(traces.compactMap(\.stampedUID))
        guard var record = copies.max(by: { $0.recency < $1.recency }), uids == [record.uid],
            record.flaw == nil, record.cluster == cluster
        else { return nil }
        // `putBack` sorts out swapped directories once there is a record. If it was interrupted,
        // two may have the same marker file, and their WALs distinguish them.
        var stamped: [String] = []
        var logged: [String] = []
        for trace in traces {
            let owner = trace.stampedMember ?? trace.name
            stamped.append(owner)
            logged.append(try loggedOwner(trace.name, record) ?? owner)
        }
        let isUnambiguous = [stamped, logged].contains { owners in
            Set(owners).count == owners.count && owners.allSatisfy(record.accountsFor)
        }
        guard isUnambiguous else { return nil }
        // A copy may have missed a command. Running by mistake is worse than staying stopped, and
        // a copy never justifies a deletion.
        record.want(copies.allSatisfy { $0.desired == .up } ? .up : .down)
        // It may also have missed members that joined and left since.
        record.passOver(trashed)
        return record
    }

    /// Orders the copies of one cluster's record from oldest to newest.
    private var recency: (Int, Int, Int, Int, Int64) {
        (
            incarnation, nextOrdinal, departed.count, members.count { $0.launch != nil },
            accepted.metadata.generation
        )
    }

    /// Whether the volume belongs to a member, or a recovery creates, retires or has released it.
    private func accountsFor(_ name: String) -> Bool {
        if member(name) != nil || activity.recovery?.retiring.contains(name) == true { return true }
        return seedNames.contains(name) || unusedSeeds?.contains(name) == true
    }
}
