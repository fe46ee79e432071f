package import ClusterAPI

/// A restore that was begun: part of `cluster.json` and of every copy of it for ever, so that none
/// is carried out twice (safety rule 1).
package struct RestoreRecord: Hashable, Sendable, Codable {
    package var id: String
    package var begun: Timestamp
    /// What the cluster went on from, for people.
    package var source: String
    /// The name of the backup that this was, if it was one of a store.
    package var backup: String?
    /// The last revision of that.
    package var revision: Int64
    /// When that was taken, and with it the users and roles; nil where nobody knows.
    package var asOf: Timestamp?
    /// All is in place; the first member may still have to come up.
    package var isDone = false
    /// When its snapshot was begun to be fetched, and when the cluster served again. Nil in the
    /// records of earlier lives.
    package var asked: Timestamp?
    package var served: Timestamp?
    /// What the spec named. Nil where nobody knows any more.
    package var request: String?

    package init(id: String, begun: Timestamp, source: String, revision: Int64) {
        self.id = id
        self.begun = begun
        self.source = source
        self.revision = revision
    }

    /// How long clients and whoever asked had to wait; nil while they do.
    package var took: Duration? {
        guard let asked, let served else { return nil }
        return .milliseconds(max(0, served.since(asked).milliseconds))
    }

    /// The cluster serves again, and that is to be written down.
    package var awaitsService: Bool { isDone && asked != nil && served == nil }
}

/// What a store tells of the lives that a cluster had before all that was kept of it here got lost.
package struct FormerLives: Hashable, Sendable, Codable {
    /// Of whoever had its name.
    package var uids: [String]
    /// Restores that were carried out in the life that it goes on from, by their ids.
    package var restores: [String]
    /// The last revision of all backups.
    package var revision: Int64

    package init(uids: [String], restores: [String], revision: Int64) {
        self.uids = uids
        self.restores = restores
        self.revision = revision
    }
}

/// A snapshot that was fetched for a restore and found to be whole, or why there is none:
/// `restore/state.json`. What was wanted is latched here: `latest` means the same from now on
/// (safety rule 2).
package struct PreparedRestore: Hashable, Sendable, Codable {
    /// Of the restore.
    package var id: String
    /// What the spec named when this was fetched. A mended name is another request.
    package var request: String
    /// Its path, from the cluster's directory on. Empty where nobody has asked for anything and
    /// there is no past to go on from.
    package var snapshot: String
    /// False of a copied database, which has no checksum at its end.
    package var hasHash: Bool
    package var revision: Int64
    /// For people: a backup's name with its store, or a file.
    package var source: String
    /// The backup's name alone; nil where it is none of a store.
    package var backup: String?
    /// When that was taken; nil where nobody knows.
    package var asOf: Timestamp?
    /// Nil where the cluster's own store has nothing to tell, or was not asked.
    package var past: FormerLives?
    /// Why it cannot be had; nil when it is there.
    package var failure: String?
    package var tried: Timestamp
    package var failures = 0
    /// The generation of the spec when this attempt started; nil if unknown.
    package var generation: Int64?

    package init(_ wanted: ClusterSpec.Restore, tried: Timestamp) {
        id = wanted.id
        request = wanted.request
        self.tried = tried
        snapshot = ""
        hasHash = true
        revision = 0
        source = ""
    }

    package func answers(_ wanted: ClusterSpec.Restore) -> Bool {
        id == wanted.id && request == wanted.request
    }
}

extension ClusterSpec.Restore {
    fileprivate var request: String {
        // What was fetched before there were moments to go back to answers as it did.
        let target = time.map { ["\($0)"] } ?? revision.map { ["\($0)"] } ?? []
        // What was refused without it is another request with it.
        let consent = allowsOldUsers == true ? ["old users"] : []
        return ([backup, cluster, file, url].map { $0 ?? "" } + target + consent)
            .joined(separator: "\n")
    }
}

extension ClusterRecord {
    package func hasRestored(_ id: String) -> Bool {
        restores?.contains { $0.id == id } ?? false
    }

    /// Why a pending restore prevents an undo, and what to do instead; nil if none is pending.
    ///
    /// - Parameter declared: The spec's `restore`.
    package func obstacleToUndo(declared: ClusterSpec.Restore?) -> String? {
        if let running = recovery?.restore {
            return "restore \(running.id) is still in progress; wait for it with `etcd-operator "
                + "rollout status \(cluster.argument)`, then undo it"
        }
        guard let declared, !hasRestored(declared.id) else { return nil }
        return "restore \(declared.id) has not replaced any data yet; to cancel it, remove "
            + "spec.restore from \(source)"
    }

    /// The backup that the last restore went on from, for the week in which somebody may think
    /// that over and want it again (safety rule 30).
    package func backupToGoBackTo(at now: Timestamp) -> String? {
        guard let last = restores?.last, now.since(last.begun) < .seconds(7 * 86_400) else {
            return nil
        }
        return last.backup
    }

    /// The spec has asked for something else under this id, and that was carried out: nothing
    /// follows from what it says now (safety rule 1).
    func ignores(_ wanted: ClusterSpec.Restore) -> Bool {
        let known = restores?.last { $0.id == wanted.id }
        guard let done = known?.request else { return false }
        // Who may come back old is no part of what was asked for.
        return [nil, true].allSatisfy { consent in
            var same = wanted
            same.allowsOldUsers = consent
            return same.request != done
        }
    }

    /// Takes over what outlasts the lives before this one (safety rule 1).
    package mutating func inherit(_ past: FormerLives, at now: Timestamp) {
        predecessors = Set((predecessors ?? []) + past.uids).sorted()
        for id in past.restores where !hasRestored(id) && !isAutomatic(id) {
            var restore = RestoreRecord(
                id: id,
                begun: now,
                source: "an earlier cluster with this name",
                revision: 0
            )
            restore.isDone = true
            restores = (restores ?? []) + [restore]
        }
    }
}

/// What the cluster is to be put back to and was not yet; nil: nothing.
package func wantedRestore(_ seen: Observation) -> ClusterSpec.Restore? {
    guard case .read(let record) = seen.record, record.recovery == nil, record.desired != .deleted,
        !record.isAdopting, !seen.spec.paused
    else { return nil }
    let declared = seen.spec.restore.flatMap { record.hasRestored($0.id) ? nil : $0 }
    if record.phase == .planned { return declared ?? inheritance(seen) }
    let rescue = rescue(record, seen).flatMap { $0.left <= .zero ? $0.restore : nil }
    guard let declared, let rescue, let prepared = seen.prepared else { return declared ?? rescue }
    // What cannot be had must not keep the newest backup from taking the place of lost data. Where
    // that cannot be had either they take turns.
    let isInVain = prepared.answers(declared) && prepared.failure != nil
    let isRescued = prepared.answers(rescue) && prepared.failure == nil
    return isInVain || isRescued ? rescue : declared
}

/// A cluster that is new here may be one whose files are all lost: its backups would tell. Nil once
/// it is known that there are none.
private func inheritance(_ seen: Observation) -> ClusterSpec.Restore? {
    guard seen.spec.backup.store.isThere, seen.spec.adopt == nil,
        seen.spec.healing.dataLoss.policy != .never
    else { return nil }
    var restore = ClusterSpec.Restore()
    restore.id = formerLife
    restore.backup = "latest"
    guard let prepared = seen.prepared, prepared.answers(restore), prepared.failure == nil else {
        return restore
    }
    return prepared.snapshot.isEmpty ? nil : restore
}

/// All data is lost, and a backup is allowed to take its place.
///
/// - Returns: The restore, and for how much longer what is lost may come back.
func rescue(
    _ record: ClusterRecord,
    _ seen: Observation
) -> (restore: ClusterSpec.Restore, left: Duration)? {
    let policy = seen.spec.healing.dataLoss
    guard record.phase == .bootstrapped, record.desired == .up, seen.spec.replicas > 0,
        policy.policy == .automatic, seen.backups?.last != nil, seen.uncertain == nil,
        isAllLost(record, seen)
    else { return nil }
    var restore = ClusterSpec.Restore()
    restore.id = record.rescueID
    restore.backup = "latest"
    if record.hasRestored(restore.id) { return nil }
    // Never at the first sight of it.
    let left = seen.quorumLostSince.map { policy.after - (seen.now.monotonic - $0) }
    return (restore, left ?? max(policy.after, .seconds(1)))
}

extension Observation {
    /// Something takes the place of the members' data if all of that is lost.
    package func hasSubstitute(for record: ClusterRecord) -> Bool {
        if let restore = spec.restore, !record.hasRestored(restore.id) { return true }
        return spec.healing.dataLoss.policy == .automatic && backups?.last != nil
            && !record.hasRestored(record.rescueID)
    }
}

extension ClusterRecord {
    /// The id of the restore that makes up for what this incarnation has lost.
    var rescueID: String { "\(dataLoss)\(incarnation)" }
}

/// What the ids of restores begin with that nobody has asked for.
package let dataLoss = "data-loss-"

/// The id of the restore that a new cluster begins with when the store knows it already.
package let formerLife = "former-life"

/// What needs a snapshot that is to be fetched, or is here already.
package func restoreWithSnapshot(_ seen: Observation) -> ClusterSpec.Restore? {
    wantedRestore(seen) ?? savedBeyondSurvivor(seen)
}

/// A snapshot that is to be fetched now, beside everything else; nil when there is none.
package func restoreToPrepare(_ seen: Observation) -> ClusterSpec.Restore? {
    // Another may be at it, which an operator before this one has begun.
    guard let wanted = restoreWithSnapshot(seen), seen.fetching == nil else { return nil }
    let since = seen.prepared.map { seen.now.wall.since($0.tried) } ?? .zero
    guard let prepared = seen.fetched(for: wanted) else {
        // An edit is obeyed at once; those that take turns where all data is lost wait.
        let isTurn = seen.prepared?.failure != nil && wanted.id.hasPrefix(dataLoss)
        return isTurn && since >= .zero && since < .seconds(10) ? nil : wanted
    }
    guard prepared.failure != nil else { return nil }
    // The edit may have corrected the cause, such as the store's location.
    let isEdited = prepared.generation.map { $0 != seen.generation } ?? false
    if isEdited, since >= .seconds(1) { return wanted }
    // Ten seconds, then twenty, up to five minutes: somebody may be waiting.
    let pause = Duration.seconds(min(300, 10 << min(prepared.failures - 1, 5)))
    return since < .zero || since >= pause ? wanted : nil
}

/// Whether a fetched snapshot can be removed, since no restore wants it any more.
package func hasLeftOverSnapshot(_ seen: Observation) -> Bool {
    guard let prepared = seen.prepared, !prepared.snapshot.isEmpty, wantedRestore(seen) == nil,
        case .read(let record) = seen.record
    else { return false }
    // An operator that has just begun waits anew before it takes data for lost.
    return record.phase == .bootstrapped && record.recovery == nil && !seen.spec.paused
        && seen.quorumLostSince == nil
}

/// Nobody has asked for the restore with this id. One life's have the names of another's.
func isAutomatic(_ id: String) -> Bool { id == formerLife || id.hasPrefix(dataLoss) }

/// What is done before a restore begins.
func preparation(of wanted: ClusterSpec.Restore) -> String {
    if wanted.id == formerLife {
        return "checking the backup store for backups of an earlier cluster with this name"
    }
    return "fetching the backup"
}

extension Observation {
    /// What was fetched for a restore, or why it cannot be had; nil: that is still to be found out.
    func fetched(for wanted: ClusterSpec.Restore) -> PreparedRestore? {
        guard let prepared, prepared.answers(wanted) else { return nil }
        // All data was gone once before and came back, and the cluster has served since.
        let saved = [backups?.last?.time, backups?.log?.time].compactMap(\.self).max()
        if wanted.id.hasPrefix(dataLoss), let saved, prepared.tried < saved, saved <= now.wall {
            return nil
        }
        return prepared
    }

    /// What the status says of restores; nil where there was none.
    var restoreStatus: RestoreStatus? {
        // Checking a new cluster's store is not a restore until it finds a backup and starts one.
        if let wanted = wantedRestore(self), wanted.id != formerLife {
            let known = prepared?.answers(wanted) == true ? prepared : nil
            let failure = known?.failure
            return RestoreStatus(
                id: wanted.id,
                phase: failure == nil || fetching != nil ? .preparing : .failed,
                message: fetching ?? failure ?? preparation(of: wanted),
                time: known?.tried ?? now.wall
            )
        }
        return restoreHistory?.first
    }

    /// Those that were begun, the last ten of them, newest first; nil where there was none.
    var restoreHistory: [RestoreStatus]? {
        guard case .read(let record) = record, let restores = record.restores, !restores.isEmpty
        else { return nil }
        return restores.suffix(10).reversed().enumerated().map { place, restore in
            RestoreStatus(restore, isLast: place == 0)
        }
    }
}

extension RestoreStatus {
    fileprivate init(_ restore: RestoreRecord, isLast: Bool) {
        let isOver = restore.isDone && !(isLast && restore.awaitsService)
        self.init(
            id: restore.id,
            phase: isOver ? .done : .restoring,
            message: "from \(restore.source)",
            time: restore.begun,
            revision: restore.revision
        )
        authAsOf = restore.asOf
        seconds = restore.took.map { ($0.milliseconds + 999) / 1000 }
    }
}
