/// One judgement about a cluster, as Kubernetes writes them.
package struct Condition: Hashable, Sendable, Codable {
    package enum Kind: String, CaseIterable, Hashable, Sendable, Codable {
        /// The spec is met: every wanted member serves and nothing is left to do.
        case ready = "Ready"
        /// Clients can read and write.
        case available = "Available"
        /// The operator is changing something.
        case progressing = "Progressing"
        /// Something is wrong that the operator has not yet put right, or cannot.
        case degraded = "Degraded"
        /// More than half of the voters serve.
        case quorumHealthy = "QuorumHealthy"
        /// All voters held the same when their data was compared last.
        case dataConsistent = "DataConsistent"
        /// The spec is no longer where it was read from.
        case specMissing = "SpecMissing"
        /// The newest backup is young enough, and the store has it whole.
        case backupHealthy = "BackupHealthy"
        /// What can be gone back to was restored and compared.
        case restoreDrillPassed = "RestoreDrillPassed"
        /// Present, and false, only while members ignore the authentication in their data.
        case authenticationEnforced = "AuthenticationEnforced"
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
    /// One word in CamelCase that programs may compare.
    package let reason: String
    package let message: String
    package let lastTransitionTime: Timestamp
    package let observedGeneration: Int64
}
