import HistorySimulator
import Testing

/// A history that has gone wrong once, or that the manual describes.
struct NamedHistory: Sendable, CustomTestStringConvertible {
    let testDescription: String
    let setting: HistorySetting
    let steps: [HistoryStep]
    /// The cluster that a new site gets in each place; nil if it has to choose.
    let latest: [Letter?]
    /// The running clusters that warn after a store check.
    let warning: [Letter]

    init(
        _ name: String,
        _ setting: HistorySetting,
        _ steps: [HistoryStep],
        latest: [Letter?],
        warning: [Letter] = []
    ) {
        (testDescription, self.setting, self.steps) = (name, setting, steps)
        (self.latest, self.warning) = (latest, warning)
    }

    private static let oneName = HistorySetting()
    private static let twoNames = HistorySetting(hasTwoNames: true)
    private static let readOnly = HistorySetting(hasTwoStores: true, mayMark: false)

    static let all: [NamedHistory] = [
        NamedHistory(
            "production warns after a practice under its name is deleted",
            oneName,
            [.promote(.a), .write(.b), .delete(.b), .wait],
            latest: [nil],
            warning: [.a]
        ),
        NamedHistory(
            "a takeover ends that warning",
            oneName,
            [.promote(.a), .delete(.b), .wait, .takeOver(.a), .wait],
            latest: [.a]
        ),
        NamedHistory(
            "deleting a real successor does not revive its source",
            twoNames,
            [.lose(.a), .promote(.a), .write(.b), .delete(.b)],
            latest: [nil, .b]
        ),
        NamedHistory(
            "nor does deleting the stopped source afterwards",
            twoNames,
            [.stop(.a), .promote(.a), .write(.b), .delete(.b), .delete(.a)],
            latest: [nil, .b]
        ),
        NamedHistory(
            "production outlives a deleted practice under another name",
            twoNames,
            [.promote(.a), .write(.b), .delete(.b), .wait],
            latest: [.a, .b]
        ),
        NamedHistory(
            "a marker counts against the cluster that had replaced its source",
            twoNames,
            [.startEmpty(place: 0), .lose(.a), .promote(.a), .wait],
            latest: [nil, .c],
            warning: [.b]
        ),
        NamedHistory(
            "a second promotion does not bury the backups of the first",
            readOnly,
            [.lose(.a), .promote(.a), .write(.b), .save(.b), .lose(.b), .promote(.a), .wait],
            latest: [.a, nil],
            warning: [.c]
        ),
        NamedHistory(
            "a failover takes the place of a deleted practice",
            readOnly,
            [.promote(.a), .write(.b), .delete(.b), .lose(.a), .promote(.a), .wait],
            latest: [.a, .c]
        ),
        NamedHistory(
            "a switchover and a failback ask nothing",
            twoNames,
            [.stop(.a), .promote(.a), .delete(.a), .stop(.b), .promote(.b), .wait],
            latest: [.c, nil]
        ),
        NamedHistory(
            "the first primary contests a failback, also after a rebuild between",
            readOnly,
            [
                .lose(.a), .promote(.a), .lose(.b), .rebuild(place: 1), .stop(.c), .promote(.c),
                .bringBack(.a), .wait,
            ],
            latest: [nil, .c],
            warning: [.a, .d]
        ),
        NamedHistory(
            "a standby of a clone does not replace the original that still runs",
            twoNames,
            [.clone(into: 1), .write(.a), .save(.a), .promote(.b), .wait],
            latest: [nil, nil],
            warning: [.a, .b, .c]
        ),
        NamedHistory(
            "a standby of an empty start does not replace a cluster that it has never seen",
            readOnly,
            [.promote(.a), .delete(.b), .startOver(.b), .promote(.c), .wait],
            latest: [nil, .c],
            warning: [.a, .d]
        ),
        NamedHistory(
            "a promotion does not hide a living cluster behind a deleted one",
            readOnly,
            [
                .promote(.a), .startEmpty(place: 0), .takeOver(.a), .delete(.a), .write(.c),
                .save(.c), .promote(.b), .wait,
            ],
            latest: [nil, .b],
            warning: [.c, .d]
        ),
        NamedHistory(
            "a lost ancestor contests an empty start after a deletion",
            oneName,
            [
                .lose(.a), .rebuild(place: 0), .delete(.b), .startOver(.b), .bringBack(.a),
                .wait,
            ],
            latest: [nil],
            warning: [.a, .c]
        ),
    ]
}

@Suite struct NamedHistoryTests {
    @Test(arguments: NamedHistory.all)
    func `a named history has its answer`(history: NamedHistory) {
        var run = HistoryRun(history.setting)
        for step in history.steps {
            run.take(step)
            #expect(run.violation == nil, "after \(step)")
        }
        #expect(run.latest == history.latest && run.warning == history.warning)
    }
}
