/// A Kubernetes-style status condition.
package struct Condition: Hashable, Sendable, Codable {
    package enum Kind: String, CaseIterable, Hashable, Sendable, Codable {
        /// The cluster matches its spec: all desired members serve and no work is pending.
        case ready = "Ready"
        /// Clients can read and write.
        case available = "Available"
        /// The operator is changing something.
        case progressing = "Progressing"
        /// There is a problem that the operator has not fixed yet, or cannot fix.
        case degraded = "Degraded"
        /// More than half of the voters serve.
        case quorumHealthy = "QuorumHealthy"
        /// All voters had the same data at the last hash check.
        case dataConsistent = "DataConsistent"
        /// The spec has disappeared from its source.
        case specMissing = "SpecMissing"
        /// The newest backup is recent enough, and intact in the store.
        case backupHealthy = "BackupHealthy"
        /// The last drill restored the backups and verified the result.
        case restoreDrillPassed = "RestoreDrillPassed"
        /// Present while TLS is in use: the wanted certificates are usable and have not expired.
        case certificatesValid = "CertificatesValid"
        /// Not ready, and expected to become so without help. Flux and kstatus read this.
        case reconciling = "Reconciling"
        /// Not ready, and not expected to become so until a user acts.
        case stalled = "Stalled"
    }

    package enum Status: String, CaseIterable, Hashable, Sendable, Codable {
        case `true` = "True"
        case `false` = "False"
        case unknown = "Unknown"
    }

    package let type: Kind
    package let status: Status
    /// A machine-readable CamelCase word.
    package let reason: String
    package let message: String
    package let lastTransitionTime: Timestamp
    package let observedGeneration: Int64
}

extension Condition {
    /// Whether it reports a problem. A new or stopped cluster is not `Ready` or `Available` either,
    /// so those do not count.
    package var needsAttention: Bool {
        switch type {
        case .stalled, .degraded, .specMissing: status == .true
        case .dataConsistent, .backupHealthy, .restoreDrillPassed, .certificatesValid:
            status == .false
        case .ready, .available, .quorumHealthy, .progressing, .reconciling: false
        }
    }
}

extension KeyedDecodingContainer {
    /// Synthesized coding picks this overload. It skips the types that only another release has, so
    /// that the rest of a stored status still loads.
    func decode(_: [Condition].Type, forKey key: Key) throws -> [Condition] {
        try decode([StoredCondition].self, forKey: key).compactMap(\.known)
    }
}

private struct StoredCondition: Decodable {
    private enum Key: CodingKey {
        case type
    }

    let known: Condition?

    init(from decoder: any Decoder) throws {
        let type = try decoder.container(keyedBy: Key.self).decode(String.self, forKey: .type)
        known = Condition.Kind(rawValue: type) == nil ? nil : try Condition(from: decoder)
    }
}
