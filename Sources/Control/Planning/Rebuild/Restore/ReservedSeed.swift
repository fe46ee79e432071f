package import ClusterAPI

/// The name that is set aside for a restored cluster's first member, so that its data can be built
/// while the old members serve. No other member ever gets it.
package struct ReservedSeed: Hashable, Sendable, Codable {
    package var ordinal: Int
    package var at: Timestamp
    /// The ID of a restore that was canceled while the seed was absent. It stops the members once.
    package var stoppedFor: String?
}

/// The last attempt to build the reserved seed. A new operator builds it again.
package struct SeedBuild: Hashable, Sendable {
    package var seed: String
    package var restore: PreparedRestore
    /// When it ended, on the monotonic clock.
    package var at: Duration
    /// Nil if it succeeded.
    package var failure: String?
    /// The number of failures in a row.
    package var failures = 0
    /// Nil if it failed.
    package var contents: Contents?
    /// The outdated users that the data lacks.
    package var deletedUsers: [String] = []
    /// The data is still intact, and has the current passwords. Observed only during the switch.
    package var isUsable = false

    package struct Contents: Hashable, Sendable {
        let recipe: SeedRecipe
        let model: String
        /// The revision that the new cluster starts at.
        package let revision: Int64

        /// - Parameter model: The member whose configuration the seed takes.
        package init(_ recipe: SeedRecipe, like model: String, revision: Int64) {
            (self.recipe, self.model, self.revision) = (recipe, model, revision)
        }
    }

    package init(seed: String, restore: PreparedRestore, at: Duration) {
        self.seed = seed
        self.restore = restore
        self.at = at
    }
}

/// What a seed's data depends on, apart from its snapshot, first revision and passwords.
package struct SeedRecipe: Hashable, Sendable {
    let name: String
    let peerURL: String
    let token: String
    let isEmbedded: Bool?
    let auth: RestoredAuth

    package init(_ seed: ClusterRecord.Member, token: String, in record: ClusterRecord) {
        (name, peerURL, self.token) = (seed.name, seed.peerURL, token)
        (isEmbedded, auth) = (seed.launch?.isEmbedded, record.restoredAuth(of: seed))
    }
}

extension ClusterRecord {
    package var reservedSeedName: String? { reservedSeed.map { "\(name)-\($0.ordinal)" } }

    package mutating func reserveSeed(at now: Timestamp) {
        guard reservedSeed == nil else { return }
        reservedSeed = ReservedSeed(ordinal: nextOrdinal, at: now)
        nextOrdinal += 1
    }

    /// Gives the cluster that a restore builds the identity that its seed was prepared with.
    package mutating func takeIdentity(of build: SeedBuild?) {
        guard let build, let contents = build.contents, build.seed == reservedSeedName,
            build.restore == recovery?.restore, member(contents.model) != nil
        else { return }
        recovery?.source?.token = contents.recipe.token
        recovery?.source?.model = contents.model
    }

    /// - Parameter nonce: Makes it unique.
    package func successorToken(nonce: String) -> String {
        "\(name)-\(uid)-\(incarnation + 1)-\(nonce)"
    }

    /// The record of the new cluster before a survivor is chosen.
    ///
    /// - Parameter model: The member whose configuration the seed takes.
    package func successor(like model: String, token: String) -> ClusterRecord? {
        successor(
            from: .init(survivor: model, lastTerm: 0, lastIndex: 0, undecided: 0, token: token)
        )
    }
}

extension Observation {
    /// The attempt to build the reserved seed from this snapshot; nil if none has ended.
    func seedBuild(from restore: PreparedRestore) -> SeedBuild? {
        guard case .read(let record) = record, let seedBuild, seedBuild.restore == restore,
            seedBuild.seed == record.reservedSeedName
        else { return nil }
        return seedBuild
    }
}
