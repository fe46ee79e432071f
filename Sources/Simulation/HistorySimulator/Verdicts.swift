import Backup
import ClusterAPI

/// Remembers what the rules conclude from each store, since many histories leave the same one.
final class Verdicts {
    /// By the stores' hashes, so that a deep search fits in memory.
    private var choices: [Int: Letter?] = [:]
    private var standings: [[Int: Conclusion]] = Letter.allCases.map { _ in [:] }

    private var foundings: [Int: Founding] = [:]

    struct Conclusion {
        let isSuperseded: Bool
        let warns: Bool
        let mustShowLife: Bool
    }

    private var last: (key: Int, contents: BackupSeries.Contents)?

    private func contents(of store: ModelStore, _ key: Int) -> BackupSeries.Contents {
        if let last, last.key == key { return last.contents }
        let contents = store.contents()
        last = (key, contents)
        return contents
    }

    func founding(by step: HistoryStep, in model: HistoryModel) -> Founding {
        var hasher = Hasher()
        hasher.combine(model.stores)
        hasher.combine(step)
        if case .startOver(let deleted) = step { hasher.combine(model[deleted].predecessors) }
        let key = hasher.finalize()
        if let known = foundings[key] { return known }
        let founding = Founding(by: step, in: model)
        foundings[key] = founding
        return founding
    }

    /// The cluster whose data a new site gets; nil if it is refused, or there is none.
    func latest(in store: ModelStore) -> Letter? {
        let key = store.hashValue
        if let known = choices[key] { return known }
        let found = contents(of: store, key).choice(.name).timeline.flatMap {
            Letter(uid: $0.id.uid)
        }
        choices[key] = .some(found)
        return found
    }

    func standing(of cluster: Letter, in store: ModelStore) -> Conclusion {
        let key = store.hashValue
        if let known = standings[cluster.rawValue][key] { return known }
        var listed = contents(of: store, key)
        listed.current = store[cluster].last?.origin.timeline
        let standing = listed.standing
        let found = Conclusion(
            isSuperseded: standing.replacement != nil,
            warns: standing.replacement ?? standing.conflict != nil,
            mustShowLife: standing.mustShowLife
        )
        standings[cluster.rawValue][key] = found
        return found
    }
}
