import ArgumentParser
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import ProcessesAndFiles
import Verbs

extension BackupScope: BackupSource {
    typealias Creator = LocalBackupCreator
    typealias Lister = OptionalBackupScope
    typealias Verifier = LocalBackupVerifier

    static var jobs: [any ParsableCommand.Type] {
        [
            BackupPrepare.self, BackupStandBy.self, BackupCheckStore.self, BackupFollow.self,
            BackupRewind.self, BackupAnnounce.self,
        ]
    }

    // MARK: - Listing

    func list(includingDeleted: Bool, _ output: OutputOptions) throws {
        let series = try series()
        let uploaded = try directory()?.lastUpload(to: try spec)
        let check = try directory()?.backups.segmentCheck ?? SegmentCheck(reads: true)
        let contents = try storing { () throws(StoreError) in try series.contents(checking: check) }
        warn(of: contents.outage)
        if contents.backups.isEmpty, let known = try directory()?.backups {
            let spec = try spec
            try storing { () throws(StoreError) in
                try known.checkNotEmptied(series, contents, of: spec)
            }
        }
        let label = Terminal.standardError.paint("warning:", .yellow)
        for (name, problem) in contents.problems.sorted(by: { $0.key < $1.key }) {
            Terminal.standardError.write("\(label) backup \(name) is unusable: \(problem)\n")
        }
        for (_, problem) in contents.unreadableDeltas.sorted(by: { $0.key < $1.key }) {
            Terminal.standardError.write("\(label) \(problem)\n")
        }
        try reportGaps(in: contents, uploaded: uploaded)
        var shown = includingDeleted ? contents.backups : contents.kept
        if !output.format.isTable, output.format != .name {
            shown = try storing { [shown] () throws(StoreError) in try shown.map(series.whole) }
        }
        if shown.isEmpty, output.format.isTable {
            Terminal.standardError.write(
                "No backups of \(series.cluster) in \(series.place)\n"
            )
            return try reportTimelines(in: contents)
        }
        Terminal.standardOutput.write(output.text(of: shown, asList: true))
        for backup in shown where output.format.isTable {
            guard let since = contents.deleted[backup.name] else { continue }
            let end = Timestamp(seconds: since.advanced(by: BackupSeries.grace).seconds)
            Terminal.standardError.write("\(backup.name) is deleted; recoverable until \(end)\n")
        }
        if output.format.isTable { try reportTimelines(in: contents) }
    }

    private func reportTimelines(in contents: BackupSeries.Contents) throws {
        let all = contents.timelines
        guard all.count > 1 || all.first?.origin?.isRepeatable == true else { return }
        let choice = TimelineChoice(try uid.map { .cluster($0) } ?? .name, among: all)
        let lines: [String] = all.map { timeline in
            if timeline == choice.timeline { return "  \(timeline): latest\n" }
            let isEmpty =
                timeline.backups.isEmpty && contents.segments(of: "\(timeline.id)").isEmpty
            guard isEmpty, timeline != all.last, let origin = timeline.origin else {
                return "  \(timeline)\n"
            }
            return "  \(timeline.id) (\(origin.summary)): expired\n"
        }
        let problem = choice.problem ?? TimelineChoice(.name, among: all).problem
        let label = Terminal.standardError.paint("warning:", .yellow)
        let warning = problem.map { "\(label) \($0)\n" } ?? ""
        Terminal.standardError.write("\nTimelines:\n" + lines.joined() + warning)
    }

    /// Warns of a gap that stops a restore of `latest`, and notes the others.
    private func reportGaps(in contents: BackupSeries.Contents, uploaded: StoredChange?) throws {
        let current = contents.backup("latest", of: try uid)?.timelineName
        for timelineName in Set(contents.kept.map(\.timelineName)).sorted() {
            for gap in contents.gaps(
                in: timelineName,
                uploaded: uploaded?.lastRevision(in: timelineName)
            ) {
                if timelineName == current, gap.closedBy == nil {
                    warn(of: gap)
                    refreshStatus()
                } else {
                    Terminal.standardError.write("note: \(gap)\n")
                }
            }
        }
    }

    // MARK: - One backup

    private func find(_ name: String, in series: BackupSeries, _ contents: BackupSeries.Contents)
        throws -> Backup
    {
        try series.checkReadable(name, in: contents, of: try uid)
        return try series.backup(name, in: contents, of: try uid)
    }

    func describe(_ name: String) throws {
        let series = try series()
        let contents = try storing { () throws(StoreError) in try series.contents() }
        warn(of: contents.outage)
        let listed = try find(name, in: series, contents)
        let backup = try storing { () throws(StoreError) in try series.whole(listed) }
        let stores = series.reachable(in: contents).filter { store in
            (store.contents.backups + store.contents.damaged).contains { $0.name == backup.name }
        }
        let layout = Layout(width: Terminal.standardOutput.columns)
        let compacted = backup.compactRevision < 0 ? "none" : "\(backup.compactRevision)"
        let facts = [
            layout.pair("Name", backup.name),
            layout.pair("Cluster", "\(series.cluster)"),
            layout.pair("Cluster ID", backup.clusterID),
            layout.pair("Incarnation", "\(backup.incarnation)"),
            layout.pair(
                "Timeline",
                backup.timelineName + (backup.origin.map { " (\($0.summary))" } ?? "")
            ),
            layout.pair("Time", "\(Timestamp(seconds: backup.time.seconds))"),
            layout.pair("Cause", backup.causeText),
            layout.pair("Revision", "\(backup.revision)"),
            layout.pair("Compacted", compacted),
            layout.pair("HashKV", "\(backup.hash)"),
            layout.pair("Taken from", "\(backup.member), version \(backup.etcdVersion)"),
            layout.pair("Confirmed by", backup.confirmedBy ?? "no other member"),
            layout.pair("Snapshot", Quantity(bytes: backup.snapshot.size).rounded),
            layout.pair("Stored", Quantity(bytes: backup.object.size).rounded),
            layout.pair("Encryption", backup.keyID.map { "key \($0)" } ?? "none"),
            layout.pair("Store", stores.map(\.series.store.place).joined(separator: ", ")),
        ]
        let declared = backup.resource.map { layout.section("Cluster manifest", $0.yaml) } ?? ""
        Terminal.standardOutput.write(facts.joined() + declared)
    }

    func delete(_ name: String, undo: Bool) throws {
        let series = try series()
        let contents = try storing { () throws(StoreError) in try series.contents() }
        let what = undo ? "recovered" : "deleted; use --undo within 24 hours to recover it"
        if contents.backups.contains(where: { $0.uid == name }) {
            let count = try setDeleted(!undo, earlierCluster: name, in: series, contents)
            requestReconcile()
            let hint = count > 0 ? "; use --undo within 24 hours to recover them" : ""
            let done = undo ? "recovered" : "deleted\(hint)"
            Terminal.standardOutput.write("\(counted(count, "backup")) of \(name) \(done)\n")
            return
        }
        if try setDeleted(!undo, unreadable: name, in: series, contents) {
            refreshStatus()
            Terminal.standardOutput.write("\(name) \(what)\n")
            return
        }
        if !undo, contents.problems[name] != nil {
            try storing { () throws(StoreError) in
                for store in try series.holders(of: name, in: contents)
                where store.contents.problems[name] != nil {
                    try store.series.discard(name, of: store.contents)
                }
            }
            // This can fail while another backup is running, but the backup is deleted regardless.
            _ = try? forgetMissingBackup(name, isDiscarded: true)
            requestReconcile()
            Terminal.standardOutput.write("\(name) permanently deleted\n")
            return
        }
        if !undo, try forgetMissingBackup(name) {
            requestReconcile()
            Terminal.standardOutput.write("\(name) is no longer reported as missing\n")
            return
        }
        let backup = try find(name, in: series, contents)
        try storing { () throws(StoreError) in
            for (copy, _) in try series.holders(of: backup.name, in: contents) {
                if undo { try copy.restoreDeleted(backup) } else { try copy.delete(backup) }
            }
        }
        refreshStatus()
        Terminal.standardOutput.write("\(backup.name) \(what)\n")
    }

    /// Marks or unmarks all backups of a cluster that another has replaced, and counts them.
    private func setDeleted(
        _ isDeleted: Bool,
        earlierCluster uid: String,
        in series: BackupSeries,
        _ contents: BackupSeries.Contents
    ) throws -> Int {
        // A timeline without a backup needs the data that it began with.
        let isNeeded = contents.choice(.name).candidates.contains { timeline in
            let ancestors = timeline.backups.isEmpty ? timeline.origin?.ancestors ?? [] : []
            return (ancestors + [timeline.id]).contains { $0.uid == uid }
        }
        if isDeleted, try isNeeded || uid == self.uid {
            throw CommandFailure(
                .unsafe,
                "cluster \(uid) may have the newest data of \(series.cluster)",
                remedy: "delete its backups by name, from `backup list`"
            )
        }
        let backups = contents.backups.filter { backup in
            backup.uid == uid && (contents.deleted[backup.name] == nil) == isDeleted
        }
        try storing { () throws(StoreError) in
            for backup in backups {
                for (copy, _) in try series.holders(of: backup.name, in: contents) {
                    if isDeleted {
                        try copy.delete(backup)
                    } else {
                        try copy.restoreDeleted(backup)
                    }
                }
            }
        }
        // A running backup holds the lock, and then updates the warning itself.
        if isDeleted { try? directory()?.backups.forgetLeftovers(of: uid) }
        return backups.count
    }

    /// Returns false unless the backup is unusable, and a store has a copy that may be intact.
    private func setDeleted(
        _ isDeleted: Bool,
        unreadable name: String,
        in series: BackupSeries,
        _ contents: BackupSeries.Contents
    ) throws -> Bool {
        guard contents.problems[name] != nil else { return false }
        return try storing { () throws(StoreError) -> Bool in
            if isDeleted { try contents.checkChangeable(name) }
            var isFound = false
            for (copy, own) in try series.holders(of: name, in: contents) {
                let isSet = try copy.setDeleted(isDeleted, unreadable: name, of: own)
                isFound = isFound || isSet
            }
            return isFound
        }
    }

    /// Stops reporting a backup as missing from the store. Returns whether it was being reported.
    private func forgetMissingBackup(_ backup: String, isDiscarded: Bool = false) throws -> Bool {
        try directory()?.backups.forget(backup, isDiscarded: isDiscarded) ?? false
    }
}
