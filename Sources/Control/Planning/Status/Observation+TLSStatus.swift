import ClusterAPI

extension Observation {
    var tlsStatus: TLSStatus? {
        guard case .read(let record) = record, let tls = record.tlsSpec else { return nil }
        var status = TLSStatus(
            mode: tls.mode,
            expiresAt: certificates?.expiresAt,
            rotation: certificates?.rotation
        )
        if let advice = certificates?.clients {
            status.clients = advice.outdated.isEmpty ? nil : advice.outdated
            status.restartClientsBy = advice.restartBy
        }
        return status
    }

    /// The condition `CertificatesValid`; nil if the cluster uses no TLS.
    package var certificateHealth: ConditionValue? {
        guard case .read(let record) = record, record.usesTLS else { return nil }
        let problem = certificates?.problem
        if let expiry = certificateExpiry {
            let remedy = problem.map { ", and cannot be replaced: \($0)" } ?? "; replace it"
            return (.false, .certificatesExpired, "a certificate expired at \(expiry)\(remedy)")
        }
        if let problem {
            let effect =
                trustHash == nil
                ? "no member starts with TLS" : "the previous certificates stay in use"
            return (.false, .certificatesInvalid, "\(problem); meanwhile \(effect)")
        }
        guard trustHash != nil else {
            return (.unknown, .certificatesPending, "no certificates have been issued yet")
        }
        let until = certificates?.expiresAt.map { " until \($0)" } ?? ""
        return (.true, .certificatesReady, "the certificates are valid\(until)")
    }
}
