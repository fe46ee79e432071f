import Backup
import ClusterAPI
import ClusterModel

/// The state after a history: what the stores hold, by the operator's own decisions, and what is
/// true.
struct HistoryModel: Hashable {
    enum State { case running, stopped, lost, deleted }

    struct Cluster: Hashable {
        let place: Int
        var state = State.running
        var predecessors: [String]?
        /// Whether it has written or shown life since anything could have recorded its end. More of
        /// the same makes no difference.
        var hasFreshWrite = false
        var hasFreshSign = false
    }

    let setting: HistorySetting
    private(set) var clusters: [Cluster] = []
    private(set) var stores: [ModelStore]
    private(set) var truth: HistoryTruth
    private(set) var routine = Routine()

    init(_ setting: HistorySetting) {
        self.setting = setting
        stores = Array(repeating: ModelStore(), count: setting.places)
        truth = HistoryTruth(places: setting.places)
        let first = HistoryStep.startEmpty(place: 0)
        found(Founding(by: first, in: self), by: first)
    }

    var letters: ArraySlice<Letter> { Letter.allCases.prefix(clusters.count) }

    private(set) subscript(letter: Letter) -> Cluster {
        get { clusters[letter.rawValue] }
        set { clusters[letter.rawValue] = newValue }
    }

    /// A store check adds only what a backup adds, and a lost site is one that does nothing for a
    /// while. So the loss is a step only where it keeps the history ordinary.
    ///
    /// A cluster is restored at most once, and does not repeat a takeover that still holds.
    func steps(_ verdicts: Verdicts) -> [HistoryStep] {
        var steps: [HistoryStep] = []
        let latest = stores.map(verdicts.latest)
        for letter in letters {
            switch self[letter].state {
            case .running:
                if !self[letter].hasFreshWrite { steps.append(.write(letter)) }
                if letter == routine.primary { steps.append(.lose(letter)) }
                steps += [.save(letter), .stop(letter), .delete(letter)]
                let place = self[letter].place
                if stores[place][letter].count == 1 { steps.append(.restore(letter)) }
                if latest[place] != letter || stores[place].hasRival(since: letter) {
                    steps.append(.takeOver(letter))
                }
            case .stopped: steps += [.bringBack(letter), .delete(letter)]
            case .lost: steps.append(.bringBack(letter))
            case .deleted: break
            }
        }
        guard clusters.count < Letter.allCases.count else { return steps }
        for letter in letters {
            steps.append(.promote(letter))
            if latest[self[letter].place] != letter { steps.append(.rebuildFrom(letter)) }
            // Otherwise it would take over from the others, as `startEmpty` does.
            let hidden = (self[letter].predecessors ?? []) + [letter.uid]
            let own = letters.filter { self[$0].place == self[letter].place }
            if self[letter].state == .deleted, own.allSatisfy({ hidden.contains($0.uid) }) {
                steps.append(.startOver(letter))
            }
        }
        for place in stores.indices {
            if letters.contains(where: { self[$0].place == place }) {
                steps.append(.startEmpty(place: place))
            }
            guard latest[place] != nil else { continue }
            steps.append(.rebuild(place: place))
            if setting.hasTwoNames, !setting.hasTwoStores { steps.append(.clone(into: 1 - place)) }
        }
        return steps
    }

    /// Forgets what can no longer make a difference, so that more histories lead to equal states.
    mutating func simplify() {
        guard routine.primary == nil else { return }
        for letter in letters {
            // Only the deletion of a running cluster without a delta log takes a backup.
            let state = self[letter].state
            if state == .lost || state == .stopped && setting.isContinuous {
                self[letter].state = .running
            }
        }
    }

    mutating func take(_ step: HistoryStep, _ verdicts: Verdicts) {
        routine = routine.after(step, in: self)
        switch step {
        case .write(let letter):
            truth.write(to: letter)
            self[letter].hasFreshWrite = true
            if setting.isContinuous { save(letter) }
        case .save(let letter): save(letter)
        case .wait:
            for letter in letters where self[letter].state == .running { check(letter, verdicts) }
        case .stop(let letter): stop(letter, isDeletion: false)
        case .lose(let letter): self[letter].state = .lost
        case .bringBack(let letter):
            if setting.isContinuous || self[letter].state == .stopped { showLife(letter) }
            self[letter].state = .running
        case .restore(let letter): restore(letter)
        case .takeOver(let letter):
            let place = self[letter].place
            stores[place].add(stores[place].contents(readBy: letter).takeover.map(Hashed.init))
            truth.takeOver(by: letter)
            noteDecision()
            save(letter)
        case .delete(let letter): stop(letter, isDeletion: true)
        case .promote, .rebuild, .rebuildFrom, .clone, .startEmpty, .startOver:
            found(verdicts.founding(by: step, in: self), by: step)
        }
    }

    /// The operator's store check.
    mutating func check(_ letter: Letter, _ verdicts: Verdicts) {
        let store = stores[self[letter].place]
        if setting.isContinuous || verdicts.standing(of: letter, in: store).mustShowLife {
            showLife(letter)
        }
    }

    private mutating func showLife(_ letter: Letter) {
        stores[self[letter].place].addSign(of: letter, isNews: !self[letter].hasFreshSign)
        self[letter].hasFreshSign = true
        truth.showLife(letter)
    }

    private mutating func saveData(of letter: Letter) {
        guard truth.save(letter) else { return }
        let place = self[letter].place
        stores[place][letter][stores[place][letter].count - 1].revision += 1
    }

    private mutating func save(_ letter: Letter) {
        saveData(of: letter)
        showLife(letter)
    }

    private mutating func noteDecision() {
        for letter in letters {
            (self[letter].hasFreshWrite, self[letter].hasFreshSign) = (false, false)
        }
    }

    private mutating func stop(_ letter: Letter, isDeletion: Bool) {
        // Without a delta log, a stop takes a backup.
        if self[letter].state == .running, !setting.isContinuous { save(letter) }
        let state = Heartbeat.State(isDeletion: isDeletion, isComplete: true, claimsStop: false)
        guard state == .deleted else {
            self[letter].state = .stopped
            return showLife(letter)
        }
        self[letter].state = .deleted
        stores[self[letter].place].deleted.insert(Letters(letter))
        for place in stores.indices { updateMarker(of: letter, in: place, promotion: nil) }
        truth.delete(letter)
    }

    private mutating func updateMarker(of letter: Letter, in place: Int, promotion: Promotion?) {
        let index = stores[place].markers.firstIndex { $0.promotion.timeline.uid == letter.uid }
        let change = MarkerChange(
            isStored: index != nil,
            saysDeleted: index.map { stores[place].markers[$0].isDeleted } ?? false,
            isDeleted: self[letter].state == .deleted
        )
        if change == .promote, let promotion {
            stores[place].markers.append(.init(promotion: promotion))
        } else if change != nil, let index {
            stores[place].markers[index].isDeleted = change == .reportDeletion
        }
    }

    /// Ends with the new cluster's first backup.
    private mutating func found(_ new: Founding, by step: HistoryStep) {
        let letter = Letter.allCases[clusters.count]
        if case .promote = step, let source = new.source {
            truth.promote(in: new.place, from: source, leavesMarker: setting.mayMark)
        } else {
            let isLatest = step == .rebuild(place: new.place)
            truth.create(in: new.place, from: new.source, isChoice: !isLatest)
        }
        stores[new.place].add(new.takeover)
        stores[new.place][letter] = [new.saved]
        noteDecision()
        clusters.append(Cluster(place: new.place, predecessors: new.predecessors))
        self[letter].hasFreshSign = true
        _ = truth.save(letter)
        showLife(letter)
        guard setting.mayMark, let promotion = new.promotion else { return }
        updateMarker(of: letter, in: setting.place(besides: new.place), promotion: promotion)
    }

    private mutating func restore(_ letter: Letter) {
        let place = self[letter].place
        let timelines = stores[place][letter]
        guard var first = timelines.first, let last = timelines.last else { return }
        first.revision = first.origin.firstRevision
        var record = ClusterRecord(letter, named: setting.name(in: place))
        (record.origins, record.predecessors) = (timelines.map(\.origin), self[letter].predecessors)
        record.incarnation = last.origin.timeline.incarnation
        record.restore(PreparedRestore(first, of: record.cluster), at: Founding.time)
        guard let origin = record.origin else { return }
        stores[place][letter].append(.init(origin, lastSign: last.lastSign))
        truth.restore(letter)
        _ = truth.save(letter)
        self[letter].hasFreshSign = false
        showLife(letter)
    }
}
