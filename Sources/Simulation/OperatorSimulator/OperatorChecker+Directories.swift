import ClusterModel
import DiskIO
import Storage
import StorageDoubles

extension OperatorChecker {
    func moves(_ from: String, to: String) {
        checkUse(of: from)
        if from.hasPrefix(world.membersFolder + "/"), !from.hasSuffix(".tmp") {
            acts("\(from) was moved")
        }
        if to.hasPrefix(world.trash + "/"), let record = world.record {
            trashOwners[to] = record.activity.recovery?.clusterID ?? record.clusterID
            world.site?.trashOwners[to] = trashOwners[to]
        }
        let folder = world.membersFolder + "/"
        guard from.hasPrefix(folder), !from.dropFirst(folder.count).contains("/"),
            to.contains("/trash/"),
            let contents = try? WAL.read(on: world.disk, directory: Replica.folder(from + "/data")),
            let owner = Replica.owner(contents.metadata),
            let (clusterID, roster) = membership(), owner.cluster == clusterID,
            roster.member(owner.member) != nil
        else { return }
        report(Self.needed, "\(from) was moved to \(to), but belongs to a current member")
    }

    /// Rule 12: no directory is moved while in use, that is, while a process holds its lock or was
    /// started on it by the operator.
    private func checkUse(of path: String) {
        let user = world.processes.first { process in
            (process.data == path || process.data.hasPrefix(path + "/"))
                && (process.lock != nil || process.parent > 0)
        }
        guard let user else { return }
        report(Self.used, "\(path) was moved while process \(user.id) was using \(user.data)")
    }

    /// The membership according to the running members, or else the newest WAL on disk.
    private func membership() -> (clusterID: UInt64, SimulatedMembership)? {
        // A rebuilt cluster supersedes all running members, even before its seed has started.
        if let record = world.record, let id = UInt64(record.clusterID, radix: 16),
            successors[id] != nil
        {
            return newestLog(record).map { ($0.clusterID, $0.story.roster) }
        }
        // Include adopted members, which are more up to date than newly joined managed ones.
        let own = world.processes.filter { $0.parent != 0 }.compactMap(\.replica)
        if let newest = own.filter(isOfNewest).max(by: { $0.commit < $1.commit }) {
            return (newest.clusterID, newest.roster)
        }
        guard let record = world.record, let newest = newestLog(record) else { return nil }
        return (newest.clusterID, newest.story.roster)
    }

    /// The newest voter WAL, or nil unless a majority of them are readable.
    func newestLog(_ record: ClusterRecord) -> Replica.Log? {
        let voters = record.members.filter(\.isVoter)
        let logs = voters.compactMap(world.log).filter {
            String($0.clusterID, radix: 16) == record.clusterID
        }
        guard logs.count > voters.count / 2 else { return nil }
        return logs.max { ($0.lastTerm, $0.lastIndex) < ($1.lastTerm, $1.lastIndex) }
    }

    func removes(_ path: String) {
        guard path.hasSuffix(".wal"), path.hasPrefix(world.root), !path.contains("/recovery/"),
            !path.contains("/saving/"), !isOfSeed(path), !isSpent(path)
        else { return }
        report(Self.deletion, "\(path) was deleted")
    }

    /// Whether a lack of room justifies deleting this WAL (rule 9). It must be in the trash. Every
    /// acknowledged write of its cluster must be in a safety backup, or in the current members.
    private func isSpent(_ path: String) -> Bool {
        let owners = world.site?.trashOwners ?? trashOwners
        guard let owner = owners.first(where: { path.hasPrefix($0.key + "/") })?.value,
            let record = world.record
        else { return false }
        guard owner == record.clusterID else {
            return world.site?.hasSafetyBackup(of: owner) == true
        }
        let known = Set(record.members.compactMap(world.log).flatMap(\.story.store.keys))
        return acknowledged.keys.allSatisfy(known.contains)
    }

    /// Whether the path belongs to a partly built seed, which has never run.
    private func isOfSeed(_ path: String) -> Bool {
        world.record?.seedNames.contains { path.hasPrefix("\(world.membersFolder)/\($0)/") } == true
    }
}
