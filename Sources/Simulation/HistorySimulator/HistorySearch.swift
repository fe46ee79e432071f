package import Backup

/// Goes through every history of up to four clusters, and checks the choice of `latest` after each.
package struct HistorySearch: Sendable {
    package let setting: HistorySetting
    package private(set) var states = 0
    /// The shortest history that breaks each property, in words.
    package private(set) var violations: [String] = []

    /// Searches with daily backups, and then with continuous backup.
    package static func run(_ daily: HistorySetting, steps: Int) -> [HistorySearch] {
        let verdicts = Verdicts()
        var continuous = daily
        continuous.isContinuous = true
        return [daily, continuous].map { HistorySearch($0, depth: steps, verdicts) }
    }

    private init(_ setting: HistorySetting, depth: Int, _ verdicts: Verdicts) {
        self.setting = setting
        // These steps multiply the states most.
        let overrulings = max(1, depth - 4)
        var level: [(model: HistoryModel, steps: [HistoryStep])] = [(HistoryModel(setting), [])]
        // Hashes alone, so that a deep search fits in memory.
        var seen: Set<Int> = [level[0].model.hashValue]
        var broken: Set<HistoryModel.Property> = []
        for length in 1...depth {
            var next: [(HistoryModel, [HistoryStep])] = []
            for (before, steps) in level {
                let mayOverrule = steps.count(where: \.overrulesStore) < overrulings
                for step in before.steps(verdicts) where mayOverrule || !step.overrulesStore {
                    var model = before
                    model.take(step, verdicts)
                    model.simplify()
                    guard seen.insert(model.hashValue).inserted else { continue }
                    if let (property, text) = model.violation(verdicts) {
                        guard broken.insert(property).inserted else { continue }
                        let story = (steps + [step]).map(\.description).joined(separator: "; ")
                        violations.append("With \(setting): \(story). Then \(text).")
                    } else if length < depth {
                        next.append((model, steps + [step]))
                    }
                }
            }
            level = next
        }
        states = seen.count
    }
}

/// One history, a step at a time.
package struct HistoryRun {
    private var model: HistoryModel
    private let verdicts = Verdicts()

    package init(_ setting: HistorySetting) { model = HistoryModel(setting) }

    package mutating func take(_ step: HistoryStep) { model.take(step, verdicts) }

    package var violation: String? { model.violation(verdicts)?.1 }

    /// The cluster that a new site gets in each place; nil if it has to choose.
    package var latest: [Letter?] { model.stores.map(verdicts.latest) }

    /// The running clusters that would warn.
    package var warning: [Letter] {
        model.letters.filter { letter in
            model[letter].state == .running
                && verdicts.standing(of: letter, in: model.stores[model[letter].place]).warns
        }
    }

    package func contents(of place: Int) -> BackupSeries.Contents { model.stores[place].contents() }
}

extension HistoryModel {
    enum Property {
        /// `latest` is refused, or has every saved write that no user has given up.
        case losesNothing
        /// After a store check, a running cluster warns unless it is `latest`.
        case warns
        /// In an ordinary history, the serving cluster is `latest` for its own name.
        case asksNothing
    }

    func violation(_ verdicts: Verdicts) -> (Property, String)? {
        let latest = stores.map(verdicts.latest)
        for case let chosen? in latest {
            guard let loser = truth.losers(restoring: chosen).first else { continue }
            return (.losesNothing, "latest is \(chosen), which lacks a saved write of \(loser)")
        }
        if let primary = routine.expected(in: self), latest[self[primary].place] != primary {
            return (.asksNothing, "\(primary) is not latest, although the history is ordinary")
        }
        for letter in letters where self[letter].state == .running {
            // The check looks again after its heartbeat, unless the cluster is superseded.
            let before = stores[self[letter].place]
            if latest[self[letter].place] == letter
                || verdicts.standing(of: letter, in: before).isSuperseded
            {
                continue
            }
            var checked = self
            checked.check(letter, verdicts)
            let store = checked.stores[self[letter].place]
            if verdicts.latest(in: store) != letter, !verdicts.standing(of: letter, in: store).warns
            {
                return (.warns, "\(letter) runs and is not latest, but does not warn")
            }
        }
        return nil
    }
}
