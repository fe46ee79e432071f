import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import Libc
import MachineOperator
import ProcessesAndFiles
import Synchronization
import Verbs

// `restore --only-prefix` and `--missing-only`.
extension RestoreRun {
    /// Restores keys by writing them to the running cluster.
    func restoreKeys(in cluster: ClusterDirectory) async throws {
        let line = StatusLine()
        defer { line.end() }
        let each = options.prefixes.map { ("had prefix \($0)", [KeySpan(prefix: Array($0.utf8))]) }
        let spans = each.isEmpty ? [KeySpan(prefix: [])] : KeySpan.merging(each.flatMap(\.1))
        let keys = try await withTemporaryDirectory { folder in
            try await PrefixRestore(
                of: cluster,
                to: try await source(for: cluster, scratch: folder),
                onlyMissing: options.missingOnly,
                spans: spans,
                guarded: each,
                in: folder
            ) { line.show($0) }
        }
        guard options.plan else {
            try await backUp(before: keys, of: cluster, line)
            lastWord.withLock {
                $0 = "interrupted: some keys are not restored yet; rerun the command to finish"
            }
            let outcome = try await keys.apply { line.show($0) }
            line.end()
            Terminal.standardOutput.write("\(outcome)\n")
            lastWord.withLock { $0 = "interrupted: the keys are restored; restart their clients" }
            if let leases = try await keys.handleLeases(options.revokeLeases ? .revoke : .keep) {
                Terminal.standardError.write("note: \(leases)\n")
            }
            return
        }
        line.end()
        Terminal.standardOutput.write("\(try keys.totals())\n")
        var reader = keys.reader()
        while let change = try reader.next() {
            guard Terminal.standardOutput.write("\(change)\n") else {
                throw CommandFailure(.failed, "cannot write to standard output")
            }
        }
        if let leases = try await keys.handleLeases(options.revokeLeases ? .plan : .keep) {
            Terminal.standardError.write("note: \(leases)\n")
        }
    }

    private func source(for cluster: ClusterDirectory, scratch: String) async throws
        -> ClusterSnapshot
    {
        if let file = options.fromFile {
            let received = try receive(file, for: cluster, scratch: scratch)
            let path = received?.path ?? absolutePath(file)
            let snapshot = try FileSnapshot(path, named: received?.name)
            if let caveat = snapshot.caveat { RestorePreflight.warn(caveat) }
            return .file(snapshot)
        }
        let (goal, uid) = (options.goal, try cluster.record()?.uid)
        let spec = try cluster.resource()?.spec.backup ?? ClusterSpec.Backup()
        let plan = try await resolve(goal, of: cluster) { () throws(OperatorError) in
            try RestorePlan(at: goal, of: cluster.name, spec, uid: uid, cluster)
        }
        announceResolution(of: plan)
        return .past(plan)
    }

    /// Saves the values that are about to be overwritten.
    private func backUp(
        before keys: PrefixRestore,
        of cluster: ClusterDirectory,
        _ line: StatusLine
    )
        async throws
    {
        guard try cluster.resource()?.spec.backup.store.isThere == true else {
            let lost = try keys.totals().overwritten
            if lost == 0 { return }
            throw CommandFailure(
                .unsafe,
                "this would change or delete \(counted(lost, "key")), and \(cluster.name.argument) "
                    + "has no store for a backup first",
                remedy: "set spec.backup.store, or add --missing-only"
            )
        }
        guard let backup = try await keys.backUp(tell: { line.show($0) }) else { return }
        line.end()
        let note =
            if options.missingOnly {
                "backup \(backup) has the data from before this"
            } else if options.fromFile == nil {
                "to undo this, run it again with --to \(backup)"
            } else {
                "to undo this, run it again with --to \(backup) in place of --from-file"
            }
        Terminal.standardError.write("note: \(note)\n")
    }
}
