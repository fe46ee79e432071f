import HistorySimulator
import TestKit
import Testing

/// `HISTORY_STEPS=n` sets the length of the histories. `.ci/nightly histories` has six.
@Suite struct EveryHistoryTests {
    #if DEBUG
    private static let defaultSteps = 3
    #else
    private static let defaultSteps = 4
    #endif

    @Test(arguments: HistorySetting.daily)
    func `latest is right in every short history, also with continuous backup`(
        daily: HistorySetting
    ) {
        let steps = environment("HISTORY_STEPS").flatMap { Int($0) } ?? Self.defaultSteps
        for search in HistorySearch.run(daily, steps: steps) {
            print("\(search.states) states within \(steps) steps, with \(search.setting)")
            #expect(search.violations == [])
            #expect(search.states > 4 << steps)
        }
    }
}
