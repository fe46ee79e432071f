import ClusterAPI
package import Controller
import Machine
import Planning

/// Finds the traces of a cluster whose record is lost.
extension DirectoryVolumes {
    package func leftovers() async -> Leftovers {
        var found = Leftovers()
        do throws(OperatorError) {
            let members = try directory.memberNames()
            found.descriptions = members.map { "\(directory.path)/members/\($0) exists" }
            found.descriptions += try directory.traces()
            if try !directory.trashNames().isEmpty {
                found.descriptions.append("\(directory.trash) is not empty")
            }
            for data in processes.users(below: directory.path) {
                found.descriptions.append("a process is using \(data)")
            }
            found.rebuilt = try rebuildRecord(from: members)
            // A member that an operator started overrides an old copy; a foreign process does not.
            let isRunning = members.contains { name in
                let process = processes.process(using: directory.member(name).data)
                return if case .running = process { true } else { false }
            }
            if isRunning { found.rebuilt?.want(.up) }
        } catch {
            found.descriptions.append("\(directory.path) cannot be read (\(error))")
        }
        return found
    }

    /// The record according to the members' directories, if they agree. Every member counts as
    /// launched in it, which only makes the planner more cautious.
    private func rebuildRecord(from members: [String]) throws(OperatorError) -> ClusterRecord? {
        var copies: [ClusterRecord] = []
        var stamped: [String] = []
        var uids: Set<String> = []
        for name in members {
            let files = directory.member(name)
            let (identity, copy) = (try files.identity(), try files.recordCopy())
            // Unidentified data may belong to any cluster. An empty directory contradicts nothing.
            if identity == nil || copy == nil, try files.hasData() { return nil }
            uids.formUnion([identity?.uid, copy?.uid].compactMap { $0 })
            if let copy { copies.append(copy) }
            stamped.append(identity?.member ?? name)
        }
        guard var record = copies.max(by: { $0.recency < $1.recency }), uids == [record.uid],
            record.flaw == nil, record.cluster == directory.name
        else { return nil }
        // `putBack` sorts out swapped directories once there is a record. If it was interrupted,
        // two may have the same stamp, and their WALs distinguish them.
        let logged = try zip(members, stamped).map { name, owner throws(OperatorError) in
            try directory.member(name).owner(in: record) ?? owner
        }
        let isUnambiguous = [stamped, logged].contains { owners in
            Set(owners).count == owners.count && owners.allSatisfy(record.accountsFor)
        }
        guard isUnambiguous else { return nil }
        // A copy may have missed a command. Running by mistake is worse than staying stopped, and
        // a copy never justifies a deletion.
        record.want(copies.allSatisfy { $0.desired == .up } ? .up : .down)
        // It may also have missed members that joined and left since.
        record.passOver(try directory.trashNames().compactMap(ClusterDirectory.member(inTrash:)))
        return record
    }
}

extension ClusterRecord {
    /// Orders the copies of one cluster's record from oldest to newest.
    fileprivate var recency: (Int, Int, Int, Int, Int64) {
        (
            incarnation, nextOrdinal, departed.count, members.count { $0.launch != nil },
            accepted.metadata.generation
        )
    }

    /// Whether the directory is a member's, or one that a recovery creates or retires.
    fileprivate func accountsFor(_ name: String) -> Bool {
        if member(name) != nil || recovery?.retiring.contains(name) == true { return true }
        return recovery?.source.flatMap(seed)?.member.name == name
    }
}
