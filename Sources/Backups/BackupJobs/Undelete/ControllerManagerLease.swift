import EtcdProto
import FoundationEssentials

/// One reading of the Lease that a running kube-controller-manager renews. Its revision shows
/// renewals even if it is encrypted, or if clocks differ.
package struct ControllerManagerLease {
    package let revision: Int64
    /// How long the Lease must stay unchanged: until it has expired, and a standby controller
    /// manager would have acquired it.
    package let quietPeriod: Duration

    /// Nil if there is no Lease, as without leader election.
    package static func read(in registry: ClusterRegistry) async throws -> ControllerManagerLease? {
        let key = "/registry/leases/kube-system/kube-controller-manager"
        guard let pair = try await registry.pair(at: key) else { return nil }
        // spec.leaseDurationSeconds, unless the Lease is encrypted.
        let seconds: Int64 = RegistryValue([UInt8](pair.value))?.numbers([2, 2]).last ?? 15
        let duration: Duration = .seconds(Int32(clamping: seconds))
        // A holder that releases the Lease sets its duration to 1s.
        return ControllerManagerLease(
            revision: pair.modRevision,
            quietPeriod: max(duration * 5 / 3, .seconds(5))
        )
    }
}
