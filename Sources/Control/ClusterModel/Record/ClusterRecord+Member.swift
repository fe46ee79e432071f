package import ClusterAPI

extension ClusterRecord {
    /// A member's address and its two ports within a block of pairs. See `free(_:where:)`.
    package struct Slot: Hashable, Sendable, Codable {
        /// The IP address or host name.
        package let address: String
        /// The first port of the block.
        package let block: Int
        /// The index of the pair that has the peer port, from 0.
        package let number: Int
        /// The index of the pair that has the client port; nil if that is `number` too.
        private var client: Int?
        /// True for the member that a surge replaces again at its end, and otherwise nil.
        package internal(set) var isTemporary: Bool?
        /// Set where each member has a host name of its own in this DNS domain.
        package let domain: String?

        /// The number of pairs in a block: enough for nine members and one replacement.
        package static let count = 10

        package init(address: String, block: Int, number: Int) {
            self.address = address
            self.block = block
            self.number = number
            domain = nil
        }

        /// A member's own host name, with etcd's standard ports.
        package init(member: String, domain: String) {
            address = "\(member).\(domain)"
            block = 2379
            number = 0
            self.domain = domain
        }

        func withClientPort(of other: Slot) -> Slot {
            var slot = self
            slot.client = other.clientNumber == number ? nil : other.clientNumber
            return slot
        }

        package var clientNumber: Int { client ?? number }
        package var clientPort: Int { block + 2 * clientNumber }
        package var peerPort: Int { block + 2 * number + 1 }
        package var clientURL: String { clientURL(tls: false) }
        package var peerURL: String { peerURL(tls: false) }

        package func clientURL(tls: Bool) -> String { url(clientPort, tls: tls) }
        package func peerURL(tls: Bool) -> String { url(peerPort, tls: tls) }

        private func url(_ port: Int, tls: Bool) -> String {
            "\(tls ? "https" : "http")://\(hostPort(address, port))"
        }
    }

    package struct Member: Hashable, Sendable, Codable {
        package let name: String
        package let ordinal: Int
        package let slot: Slot
        /// Computed in advance for the initial members. For later ones it is recorded once the
        /// cluster has added them.
        package var id: EtcdMemberID?
        /// Whether the member is known to vote. False for a joining member until it is promoted.
        package var isVoter: Bool
        /// Set when the member is marked for removal, before any step of the removal.
        package var departure: MemberRemoval?
        /// A process was, or may have been, started for the member. Persisted before the start.
        package var launched: Bool
        /// The member's WAL has been observed. From then on an empty directory means data loss.
        package var hasLog: Bool
        /// True from when its files were seen deleted until it has data again, and otherwise nil.
        package var isSeenDeleted: Bool?
        /// The configuration of the last or imminent start. It changes only after an edit (safety
        /// rule 35).
        @Shared package var launch: MemberLaunchConfig?
        /// The configuration for the next start; nil to keep `launch`.
        @Shared package var next: MemberLaunchConfig?
        /// The last working configuration, kept while `launch` is on probation.
        @Shared package var lastGood: MemberLaunchConfig?
        /// The generation whose settings it got because it did not serve with its own. Kept until a
        /// rollout has dealt with the member.
        package var correctedGeneration: Int64?
        /// The entry of `spec.storage.paths` that holds the member's files; nil for the state
        /// directory.
        package let disk: String?
        /// The address of an adopted member, which runs outside the operator until it is replaced.
        /// Its slot is unused, and reserved for the replacement.
        package private(set) var adopted: Address?
        /// True if the peer URL is https, and otherwise nil. Peers know a member by that URL, so it
        /// never changes.
        let peerTLS: Bool?
        /// The member that this one was added to replace, and whose node it may share.
        package internal(set) var predecessor: String?
        /// The generation of the spec for which it was added to a running cluster.
        package internal(set) var plannedGeneration: Int64?

        package struct Address: Hashable, Sendable, Codable {
            package let clientURL: String
            package let peerURL: String

            package init(clientURL: String, peerURL: String) {
                self.clientURL = clientURL
                self.peerURL = peerURL
            }
        }

        package init(
            name: String,
            ordinal: Int,
            slot: Slot,
            id: EtcdMemberID?,
            isVoter: Bool = true,
            launched: Bool = false,
            hasLog: Bool = false,
            launch: MemberLaunchConfig? = nil,
            disk: String? = nil,
            adopted: Address? = nil,
            peerTLS: Bool = false
        ) {
            self.name = name
            self.ordinal = ordinal
            self.slot = slot
            self.id = id
            self.isVoter = isVoter
            self.launched = launched
            self.hasLog = hasLog
            self.launch = launch
            self.disk = disk
            self.adopted = adopted
            self.peerTLS = peerTLS ? true : nil
        }

        /// https once the member's configuration serves it.
        package var clientURL: String {
            adopted?.clientURL ?? slot.clientURL(tls: hasPeerTLS || launch?.tls != nil)
        }

        package var peerURL: String { adopted?.peerURL ?? slot.peerURL(tls: hasPeerTLS) }
    }
}

/// A member's pinned binary and arguments.
///
/// The path of the state directory is supplied at each start instead, so that a moved or copied
/// state directory runs its own binaries on its own data.
package struct MemberLaunchConfig: Hashable, Sendable, Codable {
    /// The operator's own copy of the binary, below `<state-dir>/bin`.
    package var program: String
    /// SHA-256 of that copy, lower-case hexadecimal.
    package var sha256: String
    /// All but `--data-dir`, `--initial-cluster-state` and the certificate files, which are added
    /// at each start.
    package var arguments: [String]
    /// The `spec.restartedAt` that this was created from. A new value changes the record, and so
    /// causes a restart.
    package var restartedAt: String?
    /// The `spec.pod` that it runs with; nil for the default.
    @Shared package var pod: ClusterSpec.Pod?
    /// Nil if it has no certificates.
    package var tls: MemberTLSConfig?

    package init(program: String, sha256: String, arguments: [String], restartedAt: String? = nil) {
        self.program = program
        self.sha256 = sha256
        self.arguments = arguments
        self.restartedAt = restartedAt
    }

    /// Takes the rest from the spec that the arguments were made from.
    package init(
        program: String,
        sha256: String,
        arguments: [String],
        spec: ClusterSpec,
        trustHash: String?
    ) {
        // Delegating to the other initializer crashes Swift 6.2, at the assignment to `pod`.
        self.program = program
        self.sha256 = sha256
        self.arguments = arguments
        restartedAt = spec.restartedAt
        pod = spec.pod.isDefault ? nil : spec.pod
        tls = MemberTLSConfig(spec.tls, trustHash: trustHash)
    }
}
