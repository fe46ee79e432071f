import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Deletes data that a restore replaced, if its lack of room holds up the members, a restore or
    /// a recovery. That needs no healthy member, because the data is in the store.
    func makeRoom() -> [Proposal] {
        purgeSavedTrash { disk in
            if disk.isShort { return true }
            guard disk.folder == nil else { return false }
            if let wanted = restoreWithSnapshot {
                guard let fetched = seen.fetched(for: wanted) else { return disk.isTight }
                if fetched.lacksSpace == true { return true }
            }
            // A copy of the survivor, its snapshot and the seed.
            guard let recovery = record.activity.recovery, recovery.deferred == nil,
                recovery.phase == .salvaging || recovery.phase == .building
                    || !damagedSources.isEmpty
            else { return false }
            return !disk.hasRoom(for: 3 * disk.dataSize)
        }
    }

    /// Deletes trash that is not needed, oldest first, under lack of room or once it has expired
    /// (safety rule 9, space before copying).
    func purgeTrash() -> [Proposal] {
        let saved = purgeSavedTrash(where: \.isTight)
        guard let backup = soundBackup else { return saved }
        func purge(_ candidates: [DiskSpace.Trash], because cause: String) -> Proposal? {
            guard let trash = redundantTrash(in: candidates).first(where: { $0.at < backup.time })
            else { return nil }
            let owner = trash.isWorkVolume ? "the former" : "removed member"
            let why =
                "\(cause), and the data of \(owner) \(trash.member) is on every "
                + "member and in backup \(backup.name)"
            return Proposal.act(.purge(data: trash.path), because: why)
        }
        let urgent = seen.disksInUse.filter(\.isTight).map { purge($0.trash, because: $0.lack) }
        let expired = purge(seen.expiredTrash, because: "the trash has expired")
        return saved + (urgent + [expired]).compactMap(\.self)
    }

    private func purgeSavedTrash(where lacksRoom: (DiskSpace) -> Bool) -> [Proposal] {
        guard let saved = seen.backups?.savedMembers else { return [] }
        // A user may restore from a member's directory.
        let source = spec.restore?.file?.split(separator: "/") ?? []
        return seen.disksInUse.filter(lacksRoom).compactMap { disk in
            for trash in disk.trash where !source.contains(where: trash.hasEntryName) {
                guard let backup = saved[trash.member] else { continue }
                let why =
                    "\(disk.lack), and safety backup \(backup) has saved every write that "
                    + "\(trash.member) had"
                return .act(.purge(data: trash.path), because: why, phaseWhilePurging)
            }
            return nil
        }
    }

    private var phaseWhilePurging: Plan.Phase { voters.isFullyHealthy ? .running : .recovering }

    /// After a rebuild, any earlier member may hold the last copy of an acknowledged write.
    func redundantTrash(in candidates: [DiskSpace.Trash]) -> [DiskSpace.Trash] {
        if record.isExternal { return candidates.filter(\.isWorkVolume) }
        guard isHealthyAndConsistent else { return [] }
        let redundant = record.redundantMembers(ofTimeline: record.incarnation)
        return candidates.filter { trash in
            guard trash.isWorkVolume else { return redundant.contains(trash.member) }
            if record.incarnation == 1 { return true }
            guard let began = record.origin?.began, began < trash.at else { return false }
            // It may have left before the safety backup of that restore had reached the store.
            let isRecent =
                record.restores?.isEmpty == false && trash.at.since(began) < .seconds(86_400)
            return !isRecent || seen.backups?.savedMembers?.isEmpty == false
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

    var isHealthyAndConsistent: Bool {
        guard voters.isFullyHealthy, voters.count == members.count, seen.alarms.isEmpty,
            members.allSatisfy({ $0.lifecycle == .voter }), let last = seen.comparisons.last
        else { return false }
        return last.verdict(voters: members.map(\.name)) == .agreed
            && elapsed(since: last.at) < max(spec.maintenance.hashCheck * 2, .seconds(600))
    }
}

extension DiskSpace {
    fileprivate var lack: String { isShort ? summary : "there is no room \(place) for a restore" }
}

extension DiskSpace.Trash {
    /// Whether this is the name of its directory in the trash, `<when>-<member>`.
    fileprivate func hasEntryName(_ name: Substring) -> Bool {
        path.split(separator: "/").dropLast().last == name
    }
}
