import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import MachineOperator
import ProcessesAndFiles
import Synchronization
import Verbs

// `restore --prefix`.
extension RestoreRun {
    /// Restores the keys under `prefix` by writing them to the running cluster.
    func restoreKeys(in cluster: ClusterDirectory) async throws {
        let past = try self.past(at: options.goal, in: cluster)
        announceResolution(of: past)
        let line = StatusLine()
        defer { line.end() }
        let each = options.prefixes.map { ("had prefix \($0)", [KeySpan(prefix: Array($0.utf8))]) }
        let keys = try await withTemporaryDirectory { folder in
            try await PrefixRestore(
                of: cluster,
                to: past,
                spans: KeySpan.merging(each.flatMap(\.1)),
                guarded: each,
                in: folder
            ) { line.show($0) }
        }
        guard options.plan else {
            if let backup = try await keys.backUp(tell: { line.show($0) }) {
                line.end()
                Terminal.standardError.write(
                    "note: to undo this, run it again with --to \(backup)\n"
                )
            }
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
}
