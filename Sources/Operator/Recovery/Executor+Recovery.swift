import ClusterAPI
import Planning
import Storage

/// The steps of a recovery. Each ends with a save of the record, after which the next one is due.
extension Executor {
    func beginRecovery(
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) throws(OperatorError) {
        let names = seen.members.filter(\.hasLostData).map(\.name).joined(separator: ", ")
        let what = names.isEmpty ? "a voter is missing" : "the data of \(names) is lost"
        let voters = presumedVoters(record, seen).map(\.name)
        try changeMembers(&record) { record in
            let why = "\(what), and the remaining members cannot form a quorum"
            record.recovery = Recovery(why: why, at: clocks.wallNow())
            // Once those are stopped who wait for them nobody could tell any more.
            record.keepVotes(of: voters)
        }
    }

    func cancelRecovery(_ record: inout ClusterRecord) throws(OperatorError) -> Outcome {
        guard try clearSeed(record), try clearWork() else {
            return .notYet("a recovery process has not exited yet")
        }
        try changeMembers(&record) { record in
            // It may be asked for again: nothing was changed.
            let id = record.recovery?.restore?.id
            record.restores?.removeAll { $0.id == id }
            record.recovery = nil
        }
        return .done
    }

    /// Rule 1: that it was begun is known for ever before anything is stopped.
    func beginRestore(
        _ prepared: PreparedRestore,
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) throws(OperatorError) {
        let now = clocks.wallNow()
        var restore = RestoreRecord(
            id: prepared.id,
            // By this time what the survivor had is found in the store (`saved(before:)`).
            begun: record.recovery?.at ?? now,
            source: prepared.source,
            revision: prepared.revision
        )
        restore.asked = prepared.tried
        restore.request = prepared.request
        restore.asOf = prepared.asOf
        restore.backup = prepared.backup
        if record.recovery != nil {
            // Rule 4: it goes on with this in the place of what the survivor has.
            try changeMembers(&record) { record in
                record.restores = (record.restores ?? []) + [restore]
                record.recovery?.restore = prepared
            }
            return
        }
        var recovery = Recovery(why: "restoring \(prepared.source) (id \(prepared.id))", at: now)
        recovery.restore = prepared
        if record.phase == .planned {
            // If it cannot begin now it has not begun, and nobody has anything to be saved.
            var next = record
            if let past = prepared.past { next.inherit(past, at: now) }
            next.restores = (next.restores ?? []).filter { $0.id != prepared.id } + [restore]
            try begin(&next) { started in
                recovery.source = place(for: started)
                recovery.phase = .building
                return recovery
            }
            record = next
            return
        }
        let voters = presumedVoters(record, seen).map(\.name)
        try changeMembers(&record) { record in
            record.restores = (record.restores ?? []) + [restore]
            record.recovery = recovery
            record.keepVotes(of: voters)
        }
    }

    /// Where the new cluster's first member will be when there is no survivor.
    private func place(for record: ClusterRecord) -> Recovery.Source {
        Recovery.Source(
            survivor: record.members[0].name,
            lastTerm: 0,
            lastIndex: 0,
            undecided: 0,
            token: newToken(record)
        )
    }

    private func newToken(_ record: ClusterRecord) -> String {
        "\(record.name)-\(record.uid)-\(record.incarnation + 1)-\(newUID())"
    }

    /// Rule 3: the newest log, by the term and the index of its last entry. Rule 12: nobody uses
    /// any of them.
    func chooseSurvivor(
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) throws(OperatorError) -> Outcome {
        var best: (name: String, rank: Int, survivor: Survivor)?
        for member in seen.members {
            let files = directory.member(member.name)
            // What was observed may have changed since: the last look is the one that counts.
            let state = files.state(in: record)
            guard state == member.directory else {
                let what = "\(member.name)'s directory changed since it was last observed"
                return .notYet("\(what) (\(state))")
            }
            guard state == .intact else { continue }
            try files.claimToMove()?.release()
            do throws(WALError) {
                let survivor = try Survivor.read(dataDirectory: files.data, on: directory.disk)
                // Rule 19: whose data was found wrong, and whom somebody removed, is the source
                // only where there is no other. Who left for another reason may have been the last
                // to know of a write.
                let cause = record.member(member.name)?.departure?.cause
                let isSuspect = cause == .dataDiffers || cause == .removed
                let rank = isSuspect ? 0 : 1
                let isBetter = best.map { (best) in
                    rank == best.rank ? best.survivor < survivor : best.rank < rank
                }
                if isBetter ?? true { best = (member.name, rank, survivor) }
            } catch {
                if case .disk(let cause) = error { throw OperatorError(state: cause) }
                // It is one of the lost ones: the next pass counts again.
                try files.mark(damage: "\(error)")
                return .notYet("\(member.name)'s WAL is damaged: \(error)")
            }
        }
        guard let best else {
            guard record.recovery?.restore != nil else {
                return .notYet("no surviving member is left")
            }
            let place = place(for: record)
            try changeMembers(&record) { record in
                record.recovery?.source = place
                record.recovery?.phase = .building
            }
            return .changed(from: "no member has any data", to: "no safety backup is needed")
        }
        let source = Recovery.Source(
            survivor: best.name,
            lastTerm: best.survivor.last.term,
            lastIndex: best.survivor.last.index,
            undecided: best.survivor.undecidedEntries,
            token: newToken(record)
        )
        try changeMembers(&record) { record in
            record.recovery?.source = source
            record.recovery?.phase = .salvaging
        }
        return .changed(
            from: seen.members.map { "\($0.name): \($0.directory)" }.joined(separator: ", "),
            to: "\(best.name), whose WAL ends at \(best.survivor.last)"
                + (best.rank == 0 ? "; its data is suspect, but no other member survived" : "")
        )
    }

    /// Where copies are made, for one recovery after the other.
    private var workPlace: String { directory.path + "/recovery" }

    /// Removes what an attempt has left: only copies, which would fill the disk if they stayed.
    /// False while a process of it still uses them.
    private func clearWork() throws(OperatorError) -> Bool { try clear(workPlace) }

    /// An attempt has failed: until the next one the disk may be needed for something else. What
    /// cannot be removed now is removed by that, and the attempt's own failure is what is told.
    private func dropWork() {
        _ = try? clearWork()
    }

    /// Removes what was made of the new cluster's first member, in which nothing has run.
    private func clearSeed(_ record: ClusterRecord) throws(OperatorError) -> Bool {
        guard let source = record.recovery?.source, let seed = record.seed(of: source)?.member,
            record.member(seed.name) == nil
        else { return true }
        return try clear(directory.member(seed.name).path)
    }

    private func clear(_ folder: String) throws(OperatorError) -> Bool {
        let users = runtime.users(below: folder)
        for data in users { _ = try runtime.stop(data, patience: .seconds(3)) }
        guard users.isEmpty else { return false }
        do throws(DiskError) {
            try directory.disk.removeAll(folder)
            return true
        } catch {
            throw OperatorError(state: error)
        }
    }

    /// Rule 9: a copy, the snapshot and the new data, each as large as what the survivor has, and
    /// so much that nobody else is starved.
    private func checkRoom(for data: String) throws(OperatorError) {
        do throws(DiskError) {
            let needed = Quantity(bytes: 3 * (try directory.disk.size(of: data)))
            let free = Quantity(bytes: try directory.disk.freeSpace(directory.path))
            guard free.bytes - DiskSpace.reserve.bytes < needed.bytes else { return }
            throw DiskError(
                .noSpace,
                "copy the surviving member's data to",
                directory.path,
                reason: "not enough free space: have \(free), need \(needed) plus a reserve of "
                    + "\(DiskSpace.reserve)"
            )
        } catch {
            throw OperatorError(state: error)
        }
    }

    func salvage(
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) async throws(OperatorError) -> Outcome {
        guard let source = record.recovery?.source, let member = record.member(source.survivor)
        else { throw OperatorError(.state, "no surviving member was selected", at: directory.path) }
        guard try clearWork() else {
            return .notYet("a process from the previous attempt has not exited yet")
        }
        let original = directory.member(source.survivor)
        let state = original.state(in: record)
        guard state == .intact else {
            let why = "its directory has changed (\(state))"
            return try chooseAnother(than: source.survivor, &record, because: why)
        }
        try original.claimToMove()?.release()
        try checkRoom(for: original.data)
        let work = "\(workPlace)/\(clocks.wallNow().fileName)"
        var etcd: String?
        if let launch = member.launch, !launch.isEmbedded {
            etcd = try await binary(for: member.name, launch, record).path
        }
        let copy = SurvivorCopy(folder: work, data: work + "/data", name: member.name, etcd: etcd)
        var salvaged: Recovery.Salvaged
        do throws(OperatorError) {
            do throws(DiskError) {
                try await directory.disk.copy(original.data, to: copy.data)
            } catch {
                // One of its files may not be readable any more.
                guard error.kind == .ioFailure else { throw OperatorError(state: error) }
                throw OperatorError(.process, error.description)
            }
            salvaged = try await tools.salvage(copy)
        } catch {
            dropWork()
            if error.code == .process, let outcome = try doWithout(&record, seen, error) {
                return outcome
            }
            guard error.code == .damaged else { throw error }
            // Its log was whole, but not its store: another may know as much.
            try original.mark(damage: "cannot snapshot its data: \(error.what)")
            return try chooseAnother(than: source.survivor, &record, because: "\(error)")
        }
        // The state directory may be moved before it is used.
        salvaged.snapshot = String(salvaged.snapshot.dropFirst(directory.path.count + 1))
        // No revision that anybody has seen may come again with other contents (safety rule 28).
        let last = max(salvaged.revision, lastRevision)
        salvaged.bump = last - salvaged.revision + Recovery.leap(from: last)
        salvaged.at = clocks.wallNow()
        let result = salvaged
        try changeMembers(&record) { record in
            record.recovery?.salvaged = result
            record.recovery?.phase = .building
            // Nobody has asked for the backup: it was to make up for what has come back since.
            guard let restore = record.recovery?.restore, restore.id.hasPrefix(dataLoss),
                result.revision > restore.revision, member.departure == nil,
                record.accepted.spec.healing.quorumLoss.policy == .automatic
            else { return }
            record.recovery?.restore = nil
            record.restores?.removeAll { $0.id == restore.id }
        }
        // Rule 7: all that was acknowledged should be there.
        let lack =
            last > result.revision
            ? "; the cluster had reached revision \(last), but no member has the later writes" : ""
        return .changed(
            from: "\(source.survivor): index \(source.lastIndex) of term \(source.lastTerm)",
            to: "a snapshot at revision \(result.revision)\(lack)"
        )
    }

    /// The last that anybody has told while it served; 0 where nobody knows.
    private var lastRevision: Int64 {
        let status = try? directory.status()
        let all = [status?.revision] + (status?.members.map(\.revision) ?? [])
        return all.compactMap(\.self).max() ?? 0
    }

    private func chooseAnother(
        than survivor: String,
        _ record: inout ClusterRecord,
        because why: String
    ) throws(OperatorError) -> Outcome {
        try changeMembers(&record) { record in
            record.recovery?.phase = .stopping
            record.recovery?.source = nil
            record.recovery?.failedSalvages = nil
        }
        return .changed(from: survivor, to: "another surviving member; \(why)")
    }

    /// What the members held may be the very reason for a restore, and crash whatever opens it.
    /// After a few tries that goes on without a snapshot: the old directories are in the trash.
    /// Without a restore another survivor has to do, or a backup, if there is one.
    private func doWithout(
        _ record: inout ClusterRecord,
        _ seen: Observation,
        _ error: OperatorError
    ) throws(OperatorError) -> Outcome? {
        // Whoever ends this operator says nothing about the data.
        guard let recovery = record.recovery, !Task.isCancelled else { return nil }
        let failures = (recovery.failedSalvages ?? 0) + 1
        let restores = recovery.restore != nil
        // What else there is may know less, so that only what lasts long speaks against this one:
        // with a try every thirty seconds, half an hour.
        let isEnough = failures >= (restores ? 5 : 60)
        try changeMembers(&record) { record in
            record.recovery?.failedSalvages = failures
            if isEnough, restores { record.recovery?.phase = .building }
        }
        guard isEnough else { return nil }
        if !restores {
            let known = record
            let survivor = recovery.source?.survivor ?? ""
            let hasAnother = known.members.contains { member in
                member.name != survivor
                    && directory.member(member.name).state(in: known) == .intact
            }
            guard hasAnother || seen.hasSubstitute(for: known) else { return nil }
            try directory.member(survivor).mark(
                damage: "cannot snapshot its data: \(error.what)"
            )
            return try chooseAnother(than: survivor, &record, because: "\(error)")
        }
        return .changed(
            from: recovery.source?.survivor ?? "",
            to: "no snapshot; its directory will be moved to the trash unchanged (\(error))"
        )
    }

    func buildSeed(
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) async throws(OperatorError) -> Outcome {
        guard let source = record.recovery?.source, let salvaged = content(of: record),
            let (member, clusterID) = record.seed(of: source),
            let survivor = record.member(source.survivor),
            // What it is known to come up with.
            let launch = survivor.lastGood ?? survivor.launch
        else {
            throw OperatorError(
                .state,
                "the recovery has no snapshot to start from",
                at: directory.path
            )
        }
        let files = directory.member(member.name)
        guard try clearSeed(record) else {
            return .notYet("a process from the previous attempt has not exited yet")
        }
        var next = record
        next.succeed(with: member, clusterID: clusterID, token: source.token)
        let arguments = MemberFlags(record: next, spec: next.applied.spec)
            .arguments(member, like: launch)
        next.update(member.name) { member in
            member.launch = LaunchRecord(
                program: launch.program,
                sha256: launch.sha256,
                arguments: arguments,
                restartedAt: launch.restartedAt
            )
        }
        // Until the data is there nothing may be taken for the new cluster.
        try files.stamp(record)
        let first = FirstMember(
            snapshot: "\(directory.path)/\(salvaged.snapshot)",
            salvaged: salvaged,
            data: files.data,
            name: member.name,
            peerURL: member.peerURL,
            token: source.token,
            isEtcd: !launch.isEmbedded,
            log: "\(files.path)/log/restore.log"
        )
        do throws(OperatorError) {
            try await tools.restore(first)
        } catch {
            if let outcome = try goOnWithSurvivor(&record, error) { return outcome }
            throw error
        }
        // An unreadable status only lowers what is known to be lost.
        let status = try? directory.status()
        let loss = record.lossOfRecovery(
            status: status,
            backups: seen.backups,
            at: clocks.wallNow()
        )
        if let loss { next.lastDataLoss = loss }
        let successor = next
        let before = record.clusterID
        try changeMembers(&record) { $0 = successor }
        let doubts =
            "; log entries not known to be committed were kept (\(source.undecided)); "
            + "entries held only by the lost members are gone"
        return .changed(
            from: "cluster \(before)",
            to: "cluster \(clusterID) with member \(member.name), starting at revision "
                + "\(salvaged.revision + salvaged.bump)"
                + (record.recovery?.restore == nil ? doubts : "")
        )
    }

    /// What the store has beyond the survivor cannot be made a member's data. It stays there, and
    /// can be had back later; clients wait now. If it is damaged a few tries are enough until the
    /// survivor's has to do; if its tool fails, as for want of memory, half an hour.
    private func goOnWithSurvivor(
        _ record: inout ClusterRecord,
        _ error: OperatorError
    ) throws(OperatorError) -> Outcome? {
        guard let recovery = record.recovery, let restore = recovery.restore,
            // Somebody has asked for any other, and can take it back.
            restore.id.hasPrefix(dataLoss), let salvaged = recovery.salvaged,
            error.code == .process || error.code == .damaged, !Task.isCancelled
        else { return nil }
        let failures = (recovery.failedBuilds ?? 0) + 1
        let waited = clocks.wallNow().since(salvaged.at ?? recovery.at)
        let isEnough = failures >= 5 && (error.code == .damaged || waited >= .seconds(1800))
        try changeMembers(&record) { record in
            record.recovery?.failedBuilds = failures
            guard isEnough else { return }
            record.recovery?.restore = nil
            record.restores?.removeAll { $0.id == restore.id }
        }
        guard isEnough else { return nil }
        return .changed(
            from: restore.source,
            to: "the surviving member's data, up to revision \(salvaged.revision) (\(error))"
        )
    }

    /// What the new cluster begins with: what was fetched for a restore, else what the survivor
    /// had.
    private func content(of record: ClusterRecord) -> Recovery.Salvaged? {
        guard let restore = record.recovery?.restore else { return record.recovery?.salvaged }
        // No revision that anybody has seen may come again with other contents (safety rule 28).
        let last = max(
            restore.revision,
            restore.past?.revision ?? 0,
            record.recovery?.salvaged?.revision ?? 0,
            lastRevision
        )
        return Recovery.Salvaged(
            snapshot: restore.snapshot,
            hasHash: restore.hasHash,
            revision: restore.revision,
            bump: last - restore.revision + Recovery.leap(from: last)
        )
    }

    func retireOld(_ record: inout ClusterRecord) throws(OperatorError) -> Outcome {
        guard let recovery = record.recovery else { return .unchanged }
        let when = clocks.wallNow()
        let anew =
            recovery.restore.map { retirement(by: $0.id) }
            ?? "was recovered from \(recovery.source?.survivor ?? "a surviving member")"
        for name in recovery.retiring {
            let isUnread =
                recovery.restore != nil && recovery.salvaged == nil
                && recovery.source?.survivor == name
            let stamp = RetiredStamp(
                why: "\(recovery.why); \(isUnread ? "\(unread); " : "")the cluster \(anew)",
                when: when.description,
                incarnation: "cluster \(record.clusterID)"
            )
            let files = directory.member(name)
            try files.retire(stamp)
            try files.discard(at: when.fileName, of: record)
        }
        if recovery.restore != nil { try keepSafetyBackup(of: recovery, record) }
        guard try clearWork() else { return .notYet("a recovery process has not exited yet") }
        try onDisk { () throws(DiskError) in
            try directory.disk.removeAll(directory.path + "/restore")
            if let source = recovery.restore?.source {
                try PipedSnapshot.remove(source: source, in: directory)
            }
        }
        try changeMembers(&record) { record in
            record.recovery = nil
            guard let last = record.restores?.indices.last else { return }
            record.restores?[last].isDone = true
        }
        return .done
    }
}
