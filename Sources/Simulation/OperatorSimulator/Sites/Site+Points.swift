import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import ProcessesAndFiles
import SimulationKit

extension SiteChecker {
    static let points = "restorable points"
}

/// Checks that the points the status advertises, and no others, can be restored and served. Runs
/// after the sites have settled, on the history that the faults left.
extension Site {
    /// Runs the world for some seconds, or until the condition holds.
    typealias Wait = (_ seconds: Int, _ condition: () -> Bool) -> Void

    func checkPoints(_ wait: Wait) {
        if isStandby { return checkQuota(wait) }
        // The status learns of a lost segment at the next check of the store.
        let hasLoss = buckets.contains { $0.lostSegmentAt != nil }
        var failure: String?
        wait(hasLoss ? 1000 : 30) {
            if buckets.contains(where: { stage.now < $0.downUntil }) { return false }
            failure = unrestorablePoint
            return failure == nil
        }
        if let failure { return report(SiteChecker.points, failure) }
        checkFutureRestore(wait)
    }

    /// Tries both ends of the advertised range, and points in between.
    private var unrestorablePoint: String? {
        guard let range = machine.status?.backup?.recoverable, let record = machine.record
        else { return "the status has no restorable range" }
        let (from, to) = (range.from, range.to)
        countRange(from: from.time)
        var points: Set<String> = spec.isContinuous ? ["latest"] : []
        for step: Int64 in 0...8 {
            let revisions: Int64 = (to.revision - from.revision) * step / 8
            let age: Duration = to.time.since(from.time) * step / 8
            points.insert("\(from.revision + revisions)")
            points.insert("\(from.time.advanced(by: age))")
        }
        let process = machine.startHelper()
        defer { machine.endHelper(process) }
        return JobHost.$current.withValue(machine.host(of: process)) { () -> String? in
            for point in points.sorted() {
                do throws(OperatorError) {
                    let past = try RestorePlan(
                        at: PointInTime(point),
                        of: record.cluster,
                        record.accepted.spec.backup,
                        uid: record.uid,
                        machine.directory
                    )
                    guard past.point?.timeline == record.timeline else {
                        return "\(point) of \(range) leads to \(past.source)"
                    }
                    if hasOutdatedUsers(past, isEnd: point == "latest") {
                        return "\(point) of \(range) has outdated users"
                    }
                } catch {
                    return "\(point) of \(range) cannot be restored: \(error)"
                }
            }
            return nil
        }
    }

    /// Whether a restore would yield stale users. The end of the delta log must have the current
    /// users; any other point must have those of its time or later, unless its restore is refused.
    private func hasOutdatedUsers(_ past: RestorePlan, isEnd: Bool) -> Bool {
        guard let timeline, timeline.revert == nil, past.isOfBasesTimeline,
            let backup = past.backup,
            let found = past.authRevision
        else { return false }
        if isEnd { return found < leader?.story.auth.revision ?? 0 }
        // A backup's auth revision is read before its snapshot, which may have later users.
        if past.revision <= backup.revision, found == backup.authRevision {
            return false
        }
        let state = timeline.states.first { $0.revision == past.revision }
        return found < state?.users ?? 0 && (try? past.checkUsers()) != nil
    }

    private func checkFutureRestore(_ wait: Wait) {
        guard spec.isContinuous, !stage.isViolated else { return }
        let before = spec.text
        var plain = spec
        plain.restore = nil
        let time = machine.clocks.wallNow().advanced(by: .seconds(30))
        let fields = "id: future, from: { backup: latest }, to: { time: \"\(time)\" }"
        machine.declare(plain.text + "  restore: { \(fields), allowOldUsers: true }\n")
        wait(30) { false }
        machine.operatorDies("by SIGKILL")
        wait(60) { false }
        // The user has followed some advice meanwhile, which replaced the request.
        guard spec.text == before else { return }
        let message = machine.status?.restore?.message ?? ""
        let isRefused = message.says(.futurePoint)
        expect(
            isRefused && machine.record?.hasRestored("future") == false,
            "a restore to a future time did not stay refused: \(message)"
        )
        machine.declare(spec.text)
    }

    private func checkQuota(_ wait: Wait) {
        func isRefused() -> Bool {
            machine.status?.condition(.degraded)?.message.contains("spec.storage.quota") == true
                && machine.status?.condition(.ready)?.status == .false
        }
        standbyPadding = 16 << 20
        spec.hasSmallQuota = true
        // The next operator measures the data, even if no segment arrives.
        machine.operatorDies("by SIGKILL")
        wait(120) { isRefused() }
        expect(isRefused(), "the standby did not report that its data exceeds its quota")
        spec.hasSmallQuota = false
        wait(120) { !isRefused() }
        expect(!isRefused(), "the standby still reported its quota after that was raised")
    }

    /// Reports a failure unless an earlier violation cut the wait short.
    private func expect(_ isMet: Bool, _ text: String) {
        if !isMet, !stage.isViolated { report(SiteChecker.points, text) }
    }
}
