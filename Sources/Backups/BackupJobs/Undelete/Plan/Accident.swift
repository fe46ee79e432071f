/// The changes in the delta log from a minute before a deletion to a minute after it. A real
/// accident deletes many objects: Helm, for example, empties a namespace and deletes it last.
struct Accident {
    typealias Position = RegistryChange.Position

    struct Removal {
        /// The change that marked or deleted the object.
        let position: Position
        /// Whether the log shows that the object had a lease or an owner.
        let isDependent: Bool
    }

    let deletion: DeletionSearch.Deletion
    private(set) var removals: [RegistryKey: Removal] = [:]
    /// The last readable value of each object that has changed.
    private(set) var lastSeen: [RegistryKey: RegistryObject] = [:]
    /// The last values that the target namespace's objects got before its deletion began, and
    /// before their own. Moving the point back must not lose them.
    private(set) var writes: [RegistryKey: (revision: Int64, value: [UInt8])] = [:]

    private let target: RegistryKey
    private var leased: Set<RegistryKey> = []
    private var isEmptying = false

    init(_ deletion: DeletionSearch.Deletion, of target: RegistryKey, in log: some RegistrySource)
        throws
    {
        (self.deletion, self.target) = (deletion, target)
        var hasBegun = false
        try log.readLog(sinceSeconds: deletion.start.seconds - DeletionSearch.pause) { entry in
            guard case .change(let change) = entry else {
                if !hasBegun { forget() }
                return true
            }
            guard change.position.seconds <= deletion.end.seconds + DeletionSearch.pause else {
                return false
            }
            hasBegun = hasBegun || change.position == deletion.start
            if let key = change.key, !key.isBookkeeping { add(change, key, isEarlier: !hasBegun) }
            return true
        }
    }

    private mutating func add(_ change: RegistryChange, _ key: RegistryKey, isEarlier: Bool) {
        let object = change.kind == .delete ? nil : RegistryObject(change.value, of: key)
        // Earlier changes belong to an earlier deletion of the target.
        if isEarlier, key == target, change.kind == .create || removals[key] != nil { forget() }
        if change.isLeased { leased.insert(key) }
        if object?.isReadable == true { lastSeen[key] = object }
        let isInside = isEarlier && target.isNamespace && (key == target || target.contains(key))
        if object == nil || object?.isTerminating == true {
            guard removals[key] == nil else { return }
            let isDependent = leased.contains(key) || lastSeen[key]?.owners.isEmpty == false
            removals[key] = Removal(position: change.position, isDependent: isDependent)
            isEmptying = isEmptying || isInside && !isDependent
            return
        }
        let isAlive = change.kind == .create || object?.isTerminating == false
        if isEarlier, isAlive { removals[key] = nil }
        // An encrypted update may have set deletionTimestamp, which needs a finalizer.
        let lacksFinalizers = ["secrets", "configmaps"].contains(key.resource)
        if isInside, isEmptying, !change.isLeased, isAlive || lacksFinalizers {
            writes[key] = (change.position.revision, change.value)
        }
    }

    private mutating func forget() { (removals, writes, isEmptying) = ([:], [:], false) }

    /// Where the accident began. For a namespace, that is its first deleted object that had no
    /// lease and no owner.
    ///
    /// - Parameter known: A comparison with an earlier point, which shows more than the log.
    func start(given known: [RegistryKey: RegistryDifference] = [:]) -> Position {
        guard target.isNamespace else { return deletion.start }
        var start = deletion.start
        for (key, removal) in removals
        where target.contains(key) && !removal.isDependent
            && removal.position.revision < start.revision
        {
            if let object = known[key], let past = object.past,
                object.isLeased || !past.owners.isEmpty || past.isTerminating == true
            {
                continue
            }
            start = removal.position
        }
        return start
    }

    /// Whether a change is within a minute of the deletion's start or end.
    func isNear(_ position: Position) -> Bool {
        [deletion.start, deletion.end]
            .contains { abs($0.seconds - position.seconds) <= DeletionSearch.pause }
    }
}
