/// Which writes each place must not lose. It follows from what people did, and reads no store.
struct HistoryTruth: Hashable {
    /// One bit for each write. Restores, takeovers and empty starts are writes too.
    typealias Writes = UInt64

    private struct Cluster: Hashable {
        let place: Int
        var data: Writes
        var saved: Writes = 0
        /// The data of its first backup.
        var initial: Writes = 0
        var count = 0
        /// What a person gave up by choosing its data, or an ancestor's.
        var givenUp: Writes = 0
        /// The clusters that it or an ancestor was chosen over.
        var replaces: Letters = []
        var isDeleted = false
    }

    private var clusters: [Cluster] = []
    /// The saved writes of each place that no user has given up.
    private var owed: [Writes]
    /// The promoted clusters whose markers each place must heed.
    private var marked: [Letters]

    init(places: Int) {
        owed = Array(repeating: 0, count: places)
        marked = Array(repeating: [], count: places)
    }

    private subscript(letter: Letter) -> Cluster {
        get { clusters[letter.rawValue] }
        set { clusters[letter.rawValue] = newValue }
    }

    private func letters(in place: Int) -> [Letter] {
        Letter.allCases.prefix(clusters.count).filter { self[$0].place == place }
    }

    private func others(than letter: Letter, in place: Int) -> Letters {
        Letters(letters(in: place).filter { $0 != letter }.map(Letters.init))
    }

    private static func writes(of letter: Letter) -> Writes { 0xFFFF << (16 * letter.rawValue) }

    private func required(in place: Int) -> Writes {
        marked[place].all.reduce(owed[place]) { $0 | self[$1].saved & Self.writes(of: $1) }
    }

    /// The clusters with a write that a rebuild from this cluster's backups would lose.
    func losers(restoring letter: Letter) -> [Letter] {
        let lost = required(in: self[letter].place) & ~self[letter].saved
        return Letter.allCases.filter { lost & Self.writes(of: $0) != 0 }
    }

    mutating func write(to letter: Letter) {
        self[letter].data |= 1 << Writes(16 * letter.rawValue + self[letter].count)
        self[letter].count += 1
    }

    /// Returns whether anything was unsaved.
    mutating func save(_ letter: Letter) -> Bool {
        let new = self[letter].data & ~self[letter].saved
        owed[self[letter].place] |= new
        self[letter].saved = self[letter].data
        return new != 0
    }

    mutating func showLife(_ letter: Letter) {
        let place = self[letter].place
        for promoted in marked[place].all where self[promoted].isDeleted {
            marked[place].remove(Letters(promoted))
        }
    }

    mutating func restore(_ letter: Letter) {
        let undone = self[letter].data & ~self[letter].initial
        owed[self[letter].place] &= ~undone
        self[letter].givenUp |= undone
        self[letter].data = self[letter].initial
        write(to: letter)
    }

    mutating func takeOver(by letter: Letter) {
        choose(letter, overAllIn: self[letter].place)
        write(to: letter)
    }

    mutating func delete(_ letter: Letter) {
        self[letter].isDeleted = true
        let place = self[letter].place
        let heirs = letters(in: place).filter {
            !self[$0].isDeleted && self[$0].replaces.contains(Letters(letter))
        }
        guard !heirs.isEmpty else { return }
        let kept = heirs.reduce(0) { $0 | self[$1].saved }
        owed[place] &= ~(Self.writes(of: letter) & ~kept)
    }

    /// - Parameter isChoice: The data is not simply `latest`.
    mutating func create(in place: Int, from source: Letter?, isChoice: Bool) {
        let letter = add(in: place, from: source)
        if isChoice { choose(letter, overAllIn: place) }
        self[letter].replaces.formUnion(others(than: letter, in: place))
        write(to: letter)
        self[letter].initial = self[letter].data
    }

    mutating func promote(in place: Int, from source: Letter, leavesMarker: Bool) {
        let (letter, sourcePlace) = (add(in: place, from: source), self[source].place)
        self[letter].initial = self[letter].data
        self[letter].givenUp |= required(in: sourcePlace) & ~self[letter].data
        // That store also shows whom each of its clusters has replaced.
        for shown in others(than: letter, in: sourcePlace).all {
            let replaced = self[shown].replaces.union(Letters(shown))
            self[letter].replaces.formUnion(replaced)
        }
        owed[place] &= ~self[letter].givenUp
        // The source's store shows every cluster that has a marker in the other place.
        marked[place] = []
        if leavesMarker, place != sourcePlace { marked[sourcePlace].insert(Letters(letter)) }
    }

    /// A new cluster takes the name of the deleted ones.
    private mutating func add(in place: Int, from source: Letter?) -> Letter {
        var cluster = Cluster(place: place, data: source.map { self[$0].saved } ?? 0)
        if let source {
            (cluster.givenUp, cluster.replaces) = (self[source].givenUp, self[source].replaces)
        }
        for deleted in letters(in: place) where self[deleted].isDeleted {
            owed[place] &= ~self[deleted].saved | cluster.data
        }
        clusters.append(cluster)
        return Letter.allCases[clusters.count - 1]
    }

    private mutating func choose(_ letter: Letter, overAllIn place: Int) {
        self[letter].givenUp |= required(in: place) & ~self[letter].data
        owed[place] &= self[letter].data
        marked[place] = []
        for other in letters(in: place) where other != letter {
            self[letter].replaces.insert(Letters(other))
            self[other].replaces.remove(Letters(letter))
        }
    }
}

/// Follows whether a history is ordinary: rebuilds after a loss or a deletion, failovers,
/// switchovers and failbacks, and returned primaries and read-only practices that are then deleted.
struct Routine: Hashable {
    /// Nil once the history is no longer ordinary.
    private(set) var primary: Letter? = .a
    /// A returned primary or a practice that has yet to be deleted.
    private var stray: Letter?
    private var hasHadReturn = false

    private static let unusual = Routine(primary: nil)

    /// The cluster that must be `latest` for its own name.
    func expected(in model: HistoryModel) -> Letter? {
        guard let primary, stray == nil else { return nil }
        // If both are deleted, nothing shows which of the two a person has chosen.
        return hasHadReturn && model[primary].state == .deleted ? nil : primary
    }

    func after(_ step: HistoryStep, in model: HistoryModel) -> Routine {
        guard let primary else { return self }
        var next = self
        let (state, new) = (model[primary].state, Letter(rawValue: model.clusters.count))
        switch step {
        case .wait, .write, .save: break
        case .stop(primary), .lose(primary), .restore(primary), .bringBack(primary): break
        case .delete(let letter):
            if letter == primary, stray != nil { return .unusual }
            if letter == stray { next.stray = nil }
        case .bringBack(let old) where stray == nil: (next.stray, next.hasHadReturn) = (old, true)
        case .promote(primary) where stray == nil && state != .running: next.primary = new
        case .promote(primary)
        where stray == nil && !model.setting.mayMark && model.setting.places == 2:
            next.stray = new
        case .rebuild(model[primary].place)
        where stray == nil && [.lost, .deleted].contains(state):
            next.primary = new
        default: return .unusual
        }
        return next
    }
}
