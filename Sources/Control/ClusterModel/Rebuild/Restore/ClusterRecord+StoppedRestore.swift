import ClusterAPI

/// A user stops a cluster to keep clients off bad data, and then restores it.
extension ClusterRecord {
    package static let stoppedRestoreAdvice =
        "the restore waits until spec.replicas is above 0, and then runs before any member serves"

    /// Nil unless the cluster is stopped on Kubernetes, where its members have no Pods.
    package var waitOfStoppedRestore: String? {
        isOnKubernetes && accepted.spec.replicas == 0 ? Self.stoppedRestoreAdvice : nil
    }
}

extension ClusterView {
    /// The restore that is to run before the stopped members start again.
    package var restoreBeforeStart: String? {
        guard let id = record.restoreBeforeStart, wantedRestore?.id == id, isMeantToRun,
            record.activity.hasBootstrapped, !members.contains(where: \.isRunning)
        else { return nil }
        return id
    }
}
