import SimulationKit

/// The true data of one cluster ID at each revision.
final class TrueTimeline {
    enum Origin {
        case empty
        /// Recovered from a surviving member, so its initial data is in no backup store.
        case survivor
        /// A restore or a promotion, whose data came from a store.
        case store
    }

    let clusterID: UInt64
    /// The timeline's ID, which names its directory in the stores.
    let timelineName: String
    let origin: Origin
    /// The timeline that this one replaced.
    let previous: TrueTimeline?
    let beganAt: Int
    private(set) var story = Replica.AppliedState()
    /// The committed log.
    private(set) var commands: [Command] = []
    /// The put or deletion that made each revision.
    private(set) var changes: [Int64: Command] = [:]
    /// For each revision: the hash of the keyspace, when it was first applied, and the auth
    /// revision at that time.
    private(set) var states: [(revision: Int64, hash: UInt32, at: Int, users: UInt64)] = []
    /// Each auth revision, and when it was first seen.
    private(set) var authChanges: [(revision: UInt64, at: Int)] = []
    /// The revisions of the writes that clients saw succeed.
    var acknowledgements: [(revision: Int64, at: Int)] = []
    /// Set if this is the branch that a machine took after it was reverted.
    var revert: Revert?

    struct Revert {
        let at: Int
        /// The last revision common to both branches.
        let revision: Int64
        /// The abandoned branch, followed by its successor timelines.
        let abandoned: [TrueTimeline]
    }

    init(
        _ replica: Replica,
        _ timelineName: String,
        _ origin: Origin,
        after previous: TrueTimeline?,
        at now: Int
    ) {
        self.timelineName = timelineName
        (clusterID, self.origin, self.previous, beganAt) = (
            replica.clusterID, origin, previous, now
        )
        extend(with: replica, at: now)
    }

    init(copying other: TrueTimeline) {
        clusterID = other.clusterID
        timelineName = other.timelineName
        origin = other.origin
        previous = other.previous
        beganAt = other.beganAt
        story = other.story
        commands = other.commands
        changes = other.changes
        states = other.states
        authChanges = other.authChanges
        acknowledgements = other.acknowledgements
    }

    func extend(with replica: Replica, at now: Int) {
        for command in replica.commands(after: commands.count) {
            commands.append(command)
            story.apply(command)
            switch command {
            case .put, .delete: changes[story.revision] = command
            default: break
            }
            // Earlier commands belong to the snapshot that the cluster was built from.
            if case .begin = command { states = [] }
            if story.revision != states.last?.revision {
                states.append((story.revision, story.hash, now, story.auth.revision))
            }
        }
        if story.auth.revision != authChanges.last?.revision {
            authChanges.append((story.auth.revision, now))
        }
    }

    /// This timeline and its predecessors, newest first.
    var line: [TrueTimeline] { Array(sequence(first: self, next: \.previous)) }

    func hash(at revision: Int64) -> UInt32? { states.first { $0.revision == revision }?.hash }

    /// The last revision as of a time; nil before the first.
    func revision(asOf time: Int) -> Int64? { states.last { $0.at <= time }?.revision }

    /// The revision of the last write that was acknowledged by a time; 0 before the first.
    func acknowledged(asOf time: Int) -> Int64 {
        acknowledgements.last { $0.at <= time }?.revision ?? 0
    }

    /// Whether it held this data at a revision or later.
    func held(_ data: Replica.AppliedState, since revision: Int64 = 0) -> Bool {
        let hash = data.hash
        return states.contains { $0.revision >= revision && $0.hash == hash }
    }
}

final class History {
    private unowned let stage: SimulationScheduler
    var timelines: [UInt64: TrueTimeline] = [:]

    init(_ stage: SimulationScheduler) { self.stage = stage }

    func observe(_ replica: Replica) {
        timelines[replica.clusterID]?.extend(with: replica, at: stage.now)
    }
}
