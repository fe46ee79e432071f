package import ClusterAPI

/// A restore that has started. It stays in `cluster.json` and all its copies forever, so that no
/// restore runs twice (safety rule 1).
package struct RestoreRecord: Hashable, Sendable, Codable {
    package var id: String
    package var begun: Timestamp
    /// A human-readable description of what was restored.
    package var source: String
    /// The backup's name, if it came from a backup store.
    package var backup: String?
    /// The last revision of the restored data.
    package var revision: Int64
    /// When the restored users and roles date from; nil if unknown.
    package var asOf: Timestamp?
    /// The data is in place, although the first member may not have started yet.
    package var isDone = false
    /// When fetching the snapshot began, and when the cluster served again. Nil for restores
    /// inherited from an earlier cluster.
    package var asked: Timestamp?
    package var served: Timestamp?
    /// The source that the spec requested; nil if it is no longer known.
    package var request: String?
    /// Nil if the leases were kept, or not counted.
    package var revokedLeases: Int64?

    package init(id: String, begun: Timestamp, source: String, revision: Int64) {
        self.id = id
        self.begun = begun
        self.source = source
        self.revision = revision
    }

    /// The time from the request until the cluster served again; nil until it does.
    package var took: Duration? {
        guard let asked, let served else { return nil }
        return .milliseconds(max(0, served.since(asked).milliseconds))
    }

    /// The restore is done, but the time at which the cluster served again is not recorded yet.
    package var awaitsService: Bool { isDone && asked != nil && served == nil }
}

/// A snapshot that was fetched and verified for a restore, or why that failed. Stored as
/// `restore/state.json`, which pins the request: `latest` keeps meaning the same backup (safety
/// rule 2).
package struct PreparedRestore: Hashable, Sendable, Codable, JobOutcome {
    package var id: String
    /// The source that the spec requested at the time of the fetch. A corrected name is a new
    /// request.
    package var request: String
    /// The path, relative to the cluster's directory. Empty if no restore was requested and there
    /// is no earlier cluster to restore.
    package var snapshot = ""
    /// False for a copied database file, which has no trailing checksum.
    package var hasHash = true
    package var revision: Int64 = 0
    /// A human-readable description: a backup's name and store, or a file.
    package var source = ""
    /// The backup's name; nil if the snapshot is not from a backup store.
    package var backup: String?
    /// When the backup was taken; nil if unknown.
    package var asOf: Timestamp?
    /// The last time at which the source is known to have had nothing beyond this data.
    package var completeUntil: Timestamp?
    /// Set if the users and roles are from the delta log, and so newer than the backup.
    package var usersAsOf: Timestamp?
    /// Nil if the store has no earlier timelines, or was not checked.
    @Shared package var past: InheritedMetadata?
    /// Where the data is from, and that timeline's ancestors; nil for a file or URL.
    @Shared package var parent: TimelineOrigin.Parent?
    package var ancestors: [TimelineID]?
    /// The users that the data's source has managed, except this cluster's own; nil if none.
    @Shared package var ledger: UserLedger?
    /// What an earlier release stored in place of `ledger`.
    @Shared private var users: SnapshotUsers?
    /// The number of leases in the snapshot; nil if unknown.
    package var leases: Int64?
    /// The names of the snapshot's accounts; nil if unknown.
    package var accounts: [String]?
    /// The store, one of two, that could not be read and may have newer data.
    package var unreadStore: String?
    /// The size of the snapshot in bytes; nil if unknown.
    package var size: Int64?
    /// Why the fetch failed; nil if it succeeded.
    package var failure: String? { didSet { failureKind = nil } }
    package var failureKind: ProblemKind?
    /// True if it failed for lack of space on the disk that it fetches to.
    package var lacksSpace: Bool?
    package var tried: Timestamp
    package var failures = 0
    /// The generation of the spec when this attempt started; nil if unknown.
    package var generation: Int64?
    /// Set if this was fetched for a standby.
    @Shared package var standby: StandbyUpdate?

    package init(_ wanted: ClusterSpec.Restore, tried: Timestamp) {
        id = wanted.id
        request = wanted.request
        self.tried = tried
    }

    /// The users that a cluster with this data inherits.
    package var sourceUsers: UserLedger? { ledger ?? users.map { UserLedger(names: $0.declared) } }

    package func answers(_ wanted: ClusterSpec.Restore) -> Bool {
        id == wanted.id && request == wanted.request
    }
}

extension ClusterSpec.Restore {
    fileprivate var request: String {
        // Added only if set, so that requests stored before point-in-time restores still match.
        let target = time.map { ["\($0)"] } ?? revision.map { ["\($0)"] } ?? []
        // Adding `allowOldUsers` to a refused request makes it a new request.
        let consent = allowsOldUsers == true ? ["old users"] : []
        let choice = timeline.map { ["timeline \($0)"] } ?? []
        var lines: [String] = [backup, cluster, file, url].map { $0 ?? "" }
        lines += target + consent + choice
        // The record stores the request, so it names the Secret and never has `secretURL`.
        if let secret = urlSecretRef { lines.append("secret \(secret.name)/\(secret.key ?? "")") }
        return lines.joined(separator: "\n")
    }
}

extension ClusterRecord {
    package func hasRestored(_ id: String) -> Bool {
        restores?.contains { $0.id == id } ?? false
    }

    package mutating func noteInLastRestore(_ remark: String?) {
        guard let remark, let last = restores?.indices.last else { return }
        restores?[last].source += " (\(remark))"
    }

    /// Why a pending restore prevents an undo, and what to do instead; nil if none is pending.
    ///
    /// - Parameter declared: The spec's `restore`.
    package func obstacleToUndo(declared: ClusterSpec.Restore?) -> String? {
        if let running = activity.recovery?.restore {
            return "restore \(running.id) is still in progress; wait for it with `etcd-operator "
                + "rollout status \(cluster.argument)`, then undo it"
        }
        guard let declared, !hasRestored(declared.id) else { return nil }
        return "restore \(declared.id) has not replaced any data yet; to cancel it, remove "
            + "spec.restore from \(source)"
    }

    /// The backup that the last restore used, for one week, during which a user may want to restore
    /// it again (safety rule 30).
    package func lastRestoredBackup(at now: Timestamp) -> String? {
        guard let last = restores?.last, now.since(last.begun) < .seconds(7 * 86_400) else {
            return nil
        }
        return last.backup
    }

    /// Whether a restore with this ID has already run from a different source, so that the spec's
    /// current request has no effect (safety rule 1).
    package func ignores(_ wanted: ClusterSpec.Restore) -> Bool {
        let known = restores?.last { $0.id == wanted.id }
        guard let done = known?.request else { return false }
        // Ignore `allowOldUsers` when comparing restore requests.
        return [nil, true].allSatisfy { consent in
            var same = wanted
            same.allowsOldUsers = consent
            return same.request != done
        }
    }

    /// Remembers an edit that requests a restore under a used ID. Only the edit distinguishes that
    /// from a restore that has stayed in the spec since it ran.
    mutating func noteRequest(for wanted: ClusterSpec.Restore?) {
        let pending = wanted.flatMap { hasRestored($0.id) ? nil : $0.id }
        if accepted.spec.replicas == 0 || pending != restoreBeforeStart {
            restoreBeforeStart = accepted.spec.replicas == 0 ? pending : nil
        }
        guard let wanted, let known = restores?.last(where: { $0.id == wanted.id }) else {
            spentRestore = nil
            return
        }
        let before = accepted.spec.restore
        // `ignores` reports a changed request, unless the original one is unknown.
        let isChanged = known.request == nil && before?.request != wanted.request
        if before?.id != wanted.id || isChanged { spentRestore = wanted.id }
    }

    package var spentRestoreWarning: String? {
        guard let id = spentRestore, hasRestored(id) else { return nil }
        return "spec.restore is ignored, because restore \(id) has already run: set a new "
            + "spec.restore.id to restore again, or remove spec.restore"
    }
}

extension Observation {
    /// The result of the fetch for this restore; nil if it still has to be fetched.
    package func fetched(for wanted: ClusterSpec.Restore) -> PreparedRestore? {
        guard let prepared, prepared.answers(wanted) else { return nil }
        // The fetch is stale: the data was lost before, came back, and has been backed up since.
        let saved = [backups?.last?.time, backups?.log?.time].compactMap(\.self).max()
        if wanted.origin == .dataLoss, let saved, prepared.tried < saved,
            saved <= now.wall
        {
            return nil
        }
        return prepared
    }

    /// The status of the pending or latest restore; nil if there is none.
    var restoreStatus: RestoreStatus? {
        let cluster = ClusterView(self)
        // An automatic restore may run beside a refused one.
        if let cluster, let refused = cluster.refusedRestore,
            cluster.record.activity.recovery?.restore == nil,
            cluster.wantedRestore.map(refused.covers) ?? true
        {
            return RestoreStatus(
                id: refused.id,
                phase: .failed,
                message: refused.message,
                time: refused.refusedAt
            )
        }
        // Checking a new cluster's store is not a restore until it finds a backup and starts one.
        if let wanted = cluster?.wantedRestore, wanted.origin != .earlierCluster {
            let known = prepared?.answers(wanted) == true ? prepared : nil
            let failure = known?.failure ?? known.flatMap(seedBuildFailure(from:))
            let isFetched = known != nil && wanted.origin == .requested
            var step = isFetched ? ClusterView.seedProgress : wanted.origin.preparation
            if isFetched, let wait = cluster?.record.waitOfStoppedRestore { step = wait }
            return RestoreStatus(
                id: wanted.id,
                phase: failure == nil || fetching != nil ? .preparing : .failed,
                message: fetching ?? failure ?? step,
                time: known?.tried ?? now.wall
            )
        }
        return restoreHistory?.first
    }

    /// The last ten restores that started, newest first; nil if there are none.
    var restoreHistory: [RestoreStatus]? {
        guard case .read(let record) = record, let restores = record.restores, !restores.isEmpty
        else { return nil }
        return restores.suffix(10).reversed().enumerated().map { place, restore in
            let isRunning = place == 0 && record.activity.recovery?.restore?.id == restore.id
            var step: String? = isRunning ? record.activity.recovery?.restoreProgress : nil
            if step == nil, let unsaved = unsavedData, unsaved.restore == restore.id,
                !unsaved.isSaved
            {
                let failure: String = unsaved.lastFailure.map { ": \($0.message)" } ?? ""
                step = "the replaced data is in the trash, and not saved yet\(failure)"
            }
            if !isRunning, spec.backup.continuous.isEnabled, let asked = spec.restore,
                asked.id == restore.id, asked.backup == "latest", asked.time == nil,
                asked.revision == nil
            {
                let hint = "this is the newest saved state; a new id and restore.to go further back"
                step = step.map { "\(hint); \($0)" } ?? hint
            }
            return RestoreStatus(restore, isLast: place == 0, step: step)
        }
    }
}

extension RestoreStatus {
    fileprivate init(_ restore: RestoreRecord, isLast: Bool, step: String?) {
        let isOver = restore.isDone && !(isLast && restore.awaitsService)
        let progress: String = step.map { "; \($0)" } ?? ""
        self.init(
            id: restore.id,
            phase: isOver ? .done : .restoring,
            message: "from \(restore.source)\(progress)",
            time: restore.begun,
            revision: restore.revision
        )
        authAsOf = restore.asOf
        revokedLeases = restore.revokedLeases
        seconds = restore.took.map { ($0.milliseconds + 999) / 1000 }
    }
}

extension Recovery {
    fileprivate var restoreProgress: String {
        let total = deferred == nil ? 4 : 3
        switch phase {
        case .stopping: return "step 1 of \(total): stopping the members"
        case .salvaging: return "step 2 of \(total): saving the current data"
        case .building: return "step \(total - 1) of \(total): building the new members"
        case .retiring: return "step \(total) of \(total): retiring the old members"
        }
    }
}

/// The users that have the operator's role in a snapshot.
private struct SnapshotUsers: Hashable, Sendable, Codable {
    let declared: [String]
    /// Unused, but agents of earlier releases require it.
    let authRevision: UInt64
}
