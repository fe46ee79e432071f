import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Deletes removed members' data, oldest first, under disk pressure or once it has expired, if
    /// every member and a newer backup hold all of it (safety rule 9, space before copying).
    func purgeTrash() -> [Proposal] {
        guard let backup = soundBackup else { return [] }
        func purge(_ candidates: [DiskSpace.Trash], because cause: String) -> Proposal? {
            guard let trash = redundantTrash(in: candidates).first(where: { $0.at < backup.time })
            else { return nil }
            let owner = trash.isWorkVolume ? "the former" : "removed member"
            let why =
                "\(cause), and the data of \(owner) \(trash.member) is on every "
                + "member and in backup \(backup.name)"
            return Proposal.act(.purge(data: trash.path), because: why)
        }
        let urgent = seen.shortDisks.map { purge($0.trash, because: $0.summary) }
        let expired = purge(seen.expiredTrash, because: "the trash has expired")
        return (urgent + [expired]).compactMap(\.self)
    }

    /// Without a backup, deleting is left to the user: the trash may hold the only copy of a write.
    func noteDiskPressure(_ findings: inout Findings) {
        for disk in seen.shortDisks {
            let message = "\(disk.summary); members exit when the disk is full. \(advice(disk))"
            findings.note(.degraded, .diskPressure, message, member: disk.members.first ?? "")
        }
    }

    private func advice(_ disk: DiskSpace) -> String {
        func size(_ trash: [DiskSpace.Trash]) -> Quantity {
            Quantity(bytes: trash.reduce(0) { $0 + $1.bytes })
        }
        if record.isOnKubernetes { return "Raise spec.storage.size" }
        if disk.trash.isEmpty { return "Free up space; the cluster's trash has nothing to delete" }
        let redundant = redundantTrash(in: disk.trash)
        if redundant.isEmpty {
            return "The cluster's trash holds \(size(disk.trash)); keep it until all members are "
                + "healthy, their data hashes match, and you have a backup"
        }
        let paths = redundant.map { $0.path.shellQuoted }.joined(separator: " ")
        return "All members are healthy and their data hashes match, so the data of removed "
            + "members is not needed: `rm -r \(paths)` frees \(size(redundant))"
    }

    /// After a recovery, any earlier member may hold the last copy of an acknowledged write. So may
    /// one that a user removed, as `--force-new-cluster` does, or whose data was found wrong.
    private func redundantTrash(in candidates: [DiskSpace.Trash]) -> [DiskSpace.Trash] {
        if record.isExternal { return candidates.filter(\.isWorkVolume) }
        guard record.incarnation == 1, isHealthyAndConsistent else { return [] }
        let harmless: [MemberRemoval.Cause] = [.scaledDown, .unhealthy, .fellBehind, .dataLost]
        return candidates.filter { trash in
            if trash.isWorkVolume { return true }
            return record.departed.contains {
                $0.member == trash.member && harmless.contains($0.cause)
            }
        }
    }

    /// The newest backup, if the store responded last time, shows no damage, and no restore is
    /// pending. A backup that failed since may have failed for lack of this very space.
    private var soundBackup: BackupObservation.Summary? {
        guard let backups = seen.backups, backups.problems.isEmpty, backups.unreadable == nil,
            backups.drill?.hasFoundDamage != true,
            let checked = backups.looked, checked >= backups.tried ?? checked,
            let last = backups.last, last.incarnation == record.incarnation,
            spec.restore.map({ record.hasRestored($0.id) }) ?? true
        else { return nil }
        return last
    }

    private var isHealthyAndConsistent: Bool {
        guard voters.isFullyHealthy, voters.count == members.count, seen.alarms.isEmpty,
            members.allSatisfy({ $0.lifecycle == .voter }), let last = seen.comparisons.last
        else { return false }
        return last.verdict(voters: members.map(\.name)) == .agreed
            && elapsed(since: last.at) < max(spec.maintenance.hashCheck * 2, .seconds(600))
    }
}
