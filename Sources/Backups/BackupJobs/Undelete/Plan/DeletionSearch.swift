/// Finds where the deletions of an object began, from the changes in the delta log.
///
/// A deletion begins with the update that sets `deletionTimestamp`, if there is one. For an
/// encrypted namespace or CRD, that update is inferred: it follows the last creation of an object
/// in it, and precedes the deletions.
package struct DeletionSearch {
    package typealias Position = RegistryChange.Position

    package struct Deletion {
        package let start: Position
        /// Equal to `start` while the deletion is unfinished.
        var end: Position
        /// Whether the same object came back, as opposed to a new one with its name.
        var isUndone = false
        /// Nil if the log has no readable value of the object.
        var uid: String?
    }

    /// Changes that are more seconds apart count as unrelated.
    static let pause: Int64 = 60

    /// Oldest first.
    package private(set) var deletions: [Deletion] = []
    /// Whether an object with the name came back after the last deletion.
    package private(set) var hasReturned = false
    private(set) var sawCreation = false
    /// The runs of deletions inside the target that a user probably made: the first and the last.
    private(set) var purges: (first: Deletion, last: Deletion)?
    /// The volumes whose last reclaim policy in the log is `Retain`.
    private(set) var retained: Set<RegistryKey> = []
    /// The latest other deleted keys that end with the target's name.
    private(set) var namesakes: [String] = []
    private(set) var gaps: [String] = []

    private let target: RegistryKey
    private var lastValue: [UInt8]?
    private var isTerminating = false
    /// An encrypted update that may have set `deletionTimestamp`.
    private var candidate: Position?
    /// The latest run of deletions inside the target.
    private var sweep: (first: Position, last: Position)?

    package init(for target: RegistryKey) { self.target = target }

    /// Takes the entries oldest first.
    package mutating func add(_ entry: RegistryLogEntry) {
        switch entry {
        case .change(let change): add(change)
        case .gap(let text):
            gaps.append(text)
            reset()
        }
    }

    private mutating func add(_ change: RegistryChange) {
        if change.kind == .delete, change.key != target, change.path.hasSuffix("/" + target.name) {
            namesakes = namesakes.filter { $0 != change.path }.suffix(4) + [change.path]
        }
        guard let key = change.key else { return }
        if key.isVolume, change.kind != .delete {
            let isRetained = RegistryObject(change.value, of: key).volume?.isReclaimed == false
            if isRetained { retained.insert(key) } else { retained.remove(key) }
        }
        if key == target {
            addOwn(change.kind, change.value, at: change.position)
        } else if target.contains(key), !key.isBookkeeping {
            if change.kind == .create { (candidate, sweep) = (nil, nil) }
            guard change.kind == .delete else { return }
            sweep = (sweepStart(reaching: change.position), change.position)
            if !key.isUsuallyOwned { extendPurge(to: change.position) }
        }
    }

    private mutating func addOwn(
        _ change: KeyLog.Change.Kind,
        _ value: [UInt8],
        at position: Position
    ) {
        defer { if change != .delete { lastValue = value } }
        let object = RegistryObject(value, of: target)
        let uid = lastValue.flatMap { RegistryObject($0, of: target).uid }
        if change == .delete {
            if !isTerminating { begin(at: candidate ?? sweepStart(reaching: position), uid: uid) }
            deletions[deletions.count - 1].end = position
            reset()
        } else if change == .create || object.isTerminating == false {
            sawCreation = sawCreation || change == .create
            if let last = deletions.last, !hasReturned {
                let isOlder = object.createdSeconds ?? .max < last.start.seconds - Self.pause
                let isSame = value == lastValue || uid != nil && uid == object.uid
                deletions[deletions.count - 1].isUndone = change != .create || isOlder || isSame
                hasReturned = true
            }
            reset()
        } else if object.isTerminating == true {
            if !isTerminating { begin(at: position, uid: object.uid) }
            isTerminating = true
        } else if target.isContainer {
            if let candidate, sweep != nil || position.seconds - candidate.seconds <= Self.pause {
                return
            }
            (candidate, sweep) = (position, nil)
        }
    }

    private mutating func begin(at start: Position, uid: String?) {
        deletions.append(Deletion(start: start, end: start, uid: uid))
        hasReturned = false
    }

    private func sweepStart(reaching position: Position) -> Position {
        guard let sweep, position.seconds - sweep.last.seconds <= Self.pause else {
            return position
        }
        return sweep.first
    }

    private mutating func extendPurge(to position: Position) {
        var last = Deletion(start: position, end: position)
        if let known = purges?.last, position.seconds - known.end.seconds <= Self.pause {
            last = Deletion(start: known.start, end: position)
        }
        let first = purges?.first ?? last
        purges = (first.start == last.start ? last : first, last)
    }

    /// Forgets a deletion in progress.
    private mutating func reset() { (isTerminating, candidate, sweep) = (false, nil, nil) }
}
