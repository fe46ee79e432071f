import SimulationKit

extension OperatorOptions {
    /// The cluster's manifest.
    func spec(
        replicas: Int,
        isPaused: Bool = false,
        deletes: Bool = false,
        adopts: Bool = false,
        settings: DeclaredSettings? = nil,
        restore: DeclaredRestore? = nil,
        consent: String? = nil
    ) -> String {
        """
        apiVersion: etcd-operator.dev/v1alpha1
        kind: EtcdCluster
        metadata:
          name: world
          annotations: { \(consent.map { "etcd-operator.dev/recover-cluster: \"\($0)\"" } ?? "") }
        spec:
          replicas: \(replicas)
          paused: \(isPaused)
          deletionPolicy: \(deletes ? "Delete" : "Retain")
        \((settings ?? DeclaredSettings(self)).text)
          \(adopts ? "adopt: { endpoint: \"\(OperatorWorld.guestURL(0))\" }" : "# ours")
          \(restore?.text ?? "# no restore")
          healing:
            unhealthyAfter: \(unhealthyAfter)s
            replaceAfter: \(replaceAfter)s
            learnerTimeout: \(learnerTimeout)s
            quorumLoss:
              policy: \(asksForConsent ? "Manual" : "Automatic")
              after: \(quorumLossAfter)s
          maintenance:
            hashCheck: \(hashCheck)s
        """
    }
}
