import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import MachineOperator
import ProcessesAndFiles
import Verbs

// What `restore --plan` prints.
extension RestoreRun {
    func explain(
        _ source: String,
        _ found: PastSnapshot?,
        _ facts: SnapshotFacts?,
        _ directory: ClusterDirectory
    ) throws {
        let status = try directory.status()
        let layout = Layout(width: Terminal.standardOutput.columns)
        var lines = [layout.pair("Cluster", "\(directory.name)")]
        if let found {
            let backup = found.backup
            let time = Timestamp(seconds: backup.time.seconds)
            if found.point.timeline != backup.timeline {
                lines.append(layout.pair("Restore to", found.source))
            } else if let target = found.target {
                lines += explain(target, try target.written(found.series, found.spec), layout)
                if !target.deltas.isEmpty {
                    let since = found.usersTime ?? backup.time
                    lines.append(layout.pair("Users, roles", "as of \(since)"))
                }
            } else {
                lines.append(layout.pair("Restore to", "\(backup.name), taken at \(time)"))
                lines.append(layout.pair("Revision", "\(backup.revision)"))
            }
            lines.append(
                layout.pair("Restorable", found.contents.reach(of: "\(found.point.timeline)"))
            )
            if backup.incarnation == status?.incarnation, let now = status?.revision {
                let what = "all later writes (kept for --undo); the current revision is \(now)"
                lines.append(layout.pair("Reverts", what))
            }
            let size = backup.object.size + (found.target?.deltas.reduce(0) { $0 + $1.size } ?? 0)
            lines.append(layout.pair("Download", Quantity(bytes: size).rounded))
        } else {
            lines.append(layout.pair("Restore to", source))
            if let facts {
                let content = "\(facts.hashRevision), with \(counted(Int(facts.keys), "key"))"
                lines.append(layout.pair("Revision", content))
            }
        }
        if let record = try directory.record() {
            lines.append(layout.pair("Leases", leases(found, facts, revokes: record.revokesLeases)))
        }
        if let caveat = status?.plan?.restoreCaveat { lines.append(layout.pair("Caveat", caveat)) }
        var steps = [
            "fetch and verify the backup, and build new members from it, while the cluster serves",
            "stop all members and keep their current data for --undo",
            "start the new members, with a new cluster ID",
        ]
        if try directory.resource()?.spec.backup.store.isThere == true {
            steps.append("take a full backup of the restored cluster")
        }
        let text = steps.enumerated().map { "\($0.offset + 1). \($0.element)\n" }.joined()
        lines.append(layout.section("Steps", text))
        Terminal.standardOutput.write(lines.joined())
    }

    private func explain(
        _ target: LogTarget,
        _ written: String?,
        _ layout: Layout
    ) -> [String] {
        var lines = [layout.pair("Restore to", "revision \(target.revision)")]
        if let gap = target.gap { lines.append(layout.pair("Incomplete", gap.description)) }
        if let written { lines.append(layout.pair("Written", written)) }
        if let moment = target.moment {
            lines.append(layout.pair("Observed at", "\(moment.before.time)"))
            if let after = moment.after, after.revision > target.revision {
                let next = "revision \(after.revision) was observed at \(after.time)"
                lines.append(layout.pair("After that", next))
            }
        }
        let count = target.deltas.count
        let changes = count == 0 ? "" : " and \(counted(count, "delta log segment"))"
        lines.append(layout.pair("Source", "\(target.base.name)\(changes)"))
        return lines
    }

    private func leases(_ found: PastSnapshot?, _ facts: SnapshotFacts?, revokes: Bool) -> String {
        var count = "all"
        if let known = found?.backup.leases ?? facts?.leases {
            // The exact number would take a download and a replay.
            let isReplayed = found?.target != nil || found?.legs.isEmpty == false
            count = isReplayed ? "all (\(known) in the full backup)" : "\(known)"
        }
        if revokes { return "\(count) will be revoked, and their keys deleted" }
        return "\(count) will be kept; stop their holders first, or set spec.healing.leases: Revoke"
    }
}
