import Adapters
import ClusterAPI
import ClusterModel
import KubernetesAPI
import Verbs

extension KubernetesCluster {
    func restart(dryRun: Bool, shownAs label: String? = nil) throws {
        if isExternal {
            throw CommandFailure(
                cannot: "restart",
                external: name,
                remedy: "use the tool that runs it"
            )
        }
        let now = Timestamp(seconds: wallNow().seconds)
        let spec: Object = ["restartedAt": .string(now.description)]
        try patch(spec: spec, dryRun: dryRun, outcome: "set to restart its members", shownAs: label)
    }

    /// What to check if no operator reads the latest spec. Nil once one has.
    func unreadSpecHint() throws -> String? {
        if let status = try status(), status.observedGeneration >= generation { return nil }
        return "no operator has read the latest spec; check that one is running, and that its "
            + "watchNamespaces is empty or includes \(name.namespace)"
    }

    /// - Parameter stored: Evaluated only once the operator has read the spec.
    func rolloutProgress(_ stored: @autoclosure () throws -> ClusterRecord?) throws
        -> RolloutProgress
    {
        let unread = RolloutProgress.waiting("waiting for the operator to read the spec")
        guard let status = try status(), status.observedGeneration >= generation
        else { return unread }
        if let ready = status.condition(.ready), ready.reason == "SpecRejected" {
            return .failed(ready.message)
        }
        guard var record = try stored() else {
            return .waiting("waiting for the operator to create the cluster")
        }
        // The status can carry a generation that the operator has read but failed to save.
        let declared = object["spec"]
        let accepted = record.accepted.spec
        let restartedAt = record.restartedAt(declared: declared["restartedAt"].stringValue)
        guard restartedAt == accepted.restartedAt,
            declared["restore", "id"].stringValue == accepted.restore?.id,
            (declared["replicas"].intValue == 0) == (accepted.replicas == 0)
        else { return unread }
        record.accepted.metadata.generation = generation
        return RolloutProgress(record, status, isCurrent: true)
    }
}
