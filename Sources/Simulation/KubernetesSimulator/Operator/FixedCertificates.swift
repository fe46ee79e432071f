import ClusterAPI
import ClusterModel
import Controller

/// Stands in for the issuer, whose keys are random. Its certificates are always usable.
struct FixedCertificates: Certificates {
    func reconcile(
        _ record: ClusterRecord,
        clients: ClientCertificateReports?,
        at now: Timestamp
    ) async -> CertificateObservation? {
        record.usesTLS ? CertificateObservation(trustHash: "fixed") : nil
    }

    func provide(
        for member: ClusterRecord.Member,
        in record: ClusterRecord,
        at now: Timestamp
    ) async throws(OperatorError) -> String? { nil }

    func files(
        for user: CertificateHolder,
        held: [String: String],
        in record: ClusterRecord,
        at now: Timestamp
    ) async throws(OperatorError) -> [String: String] {
        ["ca.crt": "authority", "tls.crt": user.name, "tls.key": "key"]
    }

    func revoke(users names: [String], at now: Timestamp) async throws(OperatorError) {}
}
