import Planning
import Synchronization

/// What this operator has built as the reserved seed.
///
/// It is kept in memory alone, because it depends on passwords. Without it the seed is built again,
/// which costs only time.
final class PreparedSeed: Sendable {
    /// Everything that a seed's data depends on, apart from its first revision.
    struct Recipe: Equatable, Sendable {
        let restore: PreparedRestore?
        let name: String
        let peerURL: String
        let token: String
        let isEmbedded: Bool?
        let auth: RestoredAuth
        let accounts: [Account]
    }

    struct Contents: Sendable {
        let recipe: Recipe
        let model: String
        /// The revision that the new cluster starts at.
        let revision: Int64
    }

    private let state = Mutex<(build: SeedBuild, contents: Contents?)?>(nil)

    var build: SeedBuild? { state.withLock { $0?.build } }

    /// Nil unless the last build succeeded, and nothing has touched the seed since.
    var contents: Contents? { state.withLock { $0?.contents } }

    func record(_ build: SeedBuild, contents: Contents?) {
        state.withLock { $0 = (build, contents) }
    }

    func forget() { state.withLock { $0 = nil } }

    /// Gives the cluster that a restore builds the identity that its seed was prepared with.
    func offer(to record: inout ClusterRecord) {
        guard let contents, contents.recipe.name == record.reservedSeedName,
            contents.recipe.restore == record.recovery?.restore,
            record.member(contents.model) != nil
        else { return }
        record.recovery?.source?.token = contents.recipe.token
        record.recovery?.source?.model = contents.model
    }
}
