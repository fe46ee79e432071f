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
        for id in past.restores where !hasRestored(id) && RestoreOrigin(id: id) == .requested {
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

extension Observation {
    /// What was fetched for a restore, or why it cannot be had; nil: that is still to be found out.
    func fetched(for wanted: ClusterSpec.Restore) -> PreparedRestore? {
        guard let prepared, prepared.answers(wanted) else { return nil }
        // All data was gone once before and came back, and the cluster has served since.
        let saved = [backups?.last?.time, backups?.log?.time].compactMap(\.self).max()
        if RestoreOrigin(id: wanted.id) == .dataLoss, let saved, prepared.tried < saved,
            saved <= now.wall
        {
            return nil
        }
        return prepared
    }

    /// What the status says of restores; nil where there was none.
    var restoreStatus: RestoreStatus? {
        // Checking a new cluster's store is not a restore until it finds a backup and starts one.
        if let wanted = ClusterView(self)?.wantedRestore,
            wanted.id != RestoreOrigin.earlierClusterID
        {
            let known = prepared?.answers(wanted) == true ? prepared : nil
            let failure = known?.failure
            return RestoreStatus(
                id: wanted.id,
                phase: failure == nil || fetching != nil ? .preparing : .failed,
                message: fetching ?? failure ?? RestoreOrigin(id: wanted.id).preparation,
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
