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
        _ found: RestorePlan?,
        _ facts: SnapshotFacts?,
        _ directory: ClusterDirectory
    ) throws {
        let status = try directory.status()
        let layout = Layout(width: Terminal.standardOutput.columns)
        var lines = [layout.pair("Cluster", "\(directory.name)")]
        if let found {
            lines += try explain(found, layout)
            if let point = found.point, let listed = found.listed {
                let reach = listed.contents.reach(of: "\(point.timeline)")
                if !reach.isEmpty { lines.append(layout.pair("Restorable", reach)) }
            }
            if found.point?.timeline.incarnation == status?.incarnation, let now = status?.revision
            {
                let what = "all later writes (kept for --undo); the current revision is \(now)"
                lines.append(layout.pair("Reverts", what))
            }
            if let backup = found.backup {
                let size = found.segments.reduce(backup.object.size) { $0 + $1.size }
                lines.append(layout.pair("Download", Quantity(bytes: size).rounded))
            }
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

    private func explain(_ plan: RestorePlan, _ layout: Layout) throws -> [String] {
        guard let backup = plan.backup, plan.isOfBasesTimeline else {
            return [layout.pair("Restore to", plan.source)]
        }
        guard plan.replays else {
            let time = Timestamp(seconds: backup.time.seconds)
            return [
                layout.pair("Restore to", "\(backup.name), taken at \(time)"),
                layout.pair("Revision", "\(backup.revision)"),
            ]
        }
        var lines = [layout.pair("Restore to", "revision \(plan.revision)")]
        if let gap = plan.gap { lines.append(layout.pair("Incomplete", gap.description)) }
        if let written = try plan.written() { lines.append(layout.pair("Written", written)) }
        if let moment = plan.moment {
            lines.append(layout.pair("Observed at", "\(moment.before.time)"))
            if let after = moment.after, after.revision > plan.revision {
                let next = "revision \(after.revision) was observed at \(after.time)"
                lines.append(layout.pair("After that", next))
            }
        }
        let count = plan.segments.count
        let changes = count == 0 ? "" : " and \(counted(count, "delta log segment"))"
        lines.append(layout.pair("Source", "\(backup.name)\(changes)"))
        if count > 0 || plan.usersTime != nil {
            lines.append(layout.pair("Users, roles", "as of \(plan.usersTime ?? backup.time)"))
        }
        return lines
    }

    private func leases(_ found: RestorePlan?, _ facts: SnapshotFacts?, revokes: Bool) -> String {
        var count = "all"
        if let known = found?.backup?.leases ?? facts?.leases {
            // The exact number would take a download and a replay.
            count = found?.replays == true ? "all (\(known) in the full backup)" : "\(known)"
        }
        if revokes { return "\(count) will be revoked, and their keys deleted" }
        return "\(count) will be kept; stop their holders first, or set spec.healing.leases: Revoke"
    }
}
