import ClusterAPI
import ClusterModel

extension ClusterView {
    /// How long a start waits for the backup stores to show that no standby was promoted.
    private static let checkLimit = Duration.seconds(30)

    /// Keeps a cluster stopped if a standby was promoted from its clean stop. The stop is withdrawn
    /// before any member starts, so this never holds up a cluster that has run since.
    func holdReplacedSource(_ findings: inout Findings) -> [Proposal] {
        guard var stop = record.plannedStop, stop.mayBeReportedClean, isMeantToRun,
            seen.backups != nil, stop.incarnation == record.incarnation,
            record.activity.recovery == nil, !members.contains(where: \.isRunning)
        else { return [] }
        let why = "the cluster is to run again"
        guard stop.startAsked != nil else {
            stop.startAsked = seen.now.wall
            return [.act(.setPlannedStop(stop), because: why)]
        }
        if let result = stopResult, result.successor != stop.successor {
            stop.successor = result.successor
            return [.act(.setPlannedStop(stop), because: why)]
        }
        if let successor = stop.successor {
            let what =
                "the cluster stays stopped, because the standby \(successor.cluster) (timeline "
                + "\(successor.timeline)) was promoted from its stop"
            let message = seen.advised(what, .takeOverOrDeleteCluster)
            var note = Note(.unmet, .superseded, message)
            note.remedy = .takeOverOrDeleteCluster
            findings.add(note)
            return [.refuse(for: note)]
        }
        if stopResult?.isFinal == true || seen.stopStageAge >= Self.checkLimit {
            return [.act(.setPlannedStop(stop.moved(to: .withdrawing)), because: why)]
        }
        let what = "the backup store to show that no standby was promoted"
        let reason = stopResult?.problem ?? why
        return [.wait(for: what, because: reason, recheckAfter: .milliseconds(200))]
    }
}
