import ClusterAPI
import ClusterModel
import Controller

/// Stands in for the issuer, whose keys are random. The world decides the CAs and whether the
/// certificates are usable.
final class SimulatedCertificates: Certificates, @unchecked Sendable {  // because it has one thread
    private unowned let world: OperatorWorld

    init(_ world: OperatorWorld) {
        self.world = world
    }

    func reconcile(
        _ record: ClusterRecord,
        clients: ClientCertificateReports?,
        at now: Timestamp
    ) async -> CertificateObservation? {
        guard record.usesTLS, let spec = record.tlsSpec else { return nil }
        if world.lacksCertificates { return CertificateObservation(problem: Self.problem) }
        return world.rotation.reconcile(record, spec, clients, at: now)
    }

    func files(
        for user: CertificateHolder,
        held: [String: String],
        in record: ClusterRecord,
        at now: Timestamp
    ) async throws(OperatorError) -> [String: String] {
        ["ca.crt": "authority", "tls.crt": user.name, "tls.key": "key"]
    }

    func revoke(users names: [String], at now: Timestamp) async throws(OperatorError) {}

    func provide(
        for member: ClusterRecord.Member,
        in record: ClusterRecord,
        at now: Timestamp
    ) async throws(OperatorError) -> String? {
        world.lacksCertificates ? Self.problem : nil
    }

    private static let problem = "the certificates cannot be read"
}

extension OperatorWorld {
    /// Changes the trusted CAs, unless that would rightly retry a configuration that cannot start.
    func rotateCAs() -> Bool {
        guard let record, record.usesTLS, record.accepted.spec.settings.extraArgs.isEmpty else {
            return false
        }
        rotation.begin()
        run?.ring()
        return true
    }
}

extension SimulatedProcess {
    /// Whether the member has peer certificates. Unmanaged voters are assumed to.
    private var hasCertificates: Bool { flags["peer-client-cert-auth"] != nil || name == "visitor" }

    /// Peers dial each other, so an https peer URL requires certificates on both sides.
    func canConnect(with peer: SimulatedProcess) -> Bool {
        let isSecure = peerURL.hasPrefix("https:") || peer.peerURL.hasPrefix("https:")
        return !isSecure || hasCertificates && peer.hasCertificates
    }
}
