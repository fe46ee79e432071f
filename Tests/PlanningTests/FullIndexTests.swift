import ClusterAPI
import ClusterModel
import Rules
import Testing

/// The operator guards a member's memory as it does the quota.
@Suite struct FullIndexTests {
    /// One member's index has this size, with a limit of 1000.
    private func cluster(bytes: Int64, history: Int64) -> Observation {
        var seen = Orders.healthy()
        for index in 0..<3 { seen = seen.with(index) { $0.probe.revision = 300 } }
        (seen.oldestRevision, seen.quorumSince) = (100, .zero)
        seen.uncompactedFor = .seconds(600)
        return seen.with(1) {
            $0.probe.index = .init(bytes: bytes, historyBytes: history, limit: 1000)
        }
    }

    @Test(
        arguments: [
            (799, 799, nil), (800, 200, 200), (800, 199, nil), (1200, 900, 300), (1010, 11, 300),
            (1010, 10, nil),
        ] as [(Int64, Int64, Int64?)]
    )
    func `the history is compacted only if it fills the index`(
        bytes: Int64,
        history: Int64,
        target: Int64?
    ) {
        let steps = plan(cluster(bytes: bytes, history: history)).steps
        #expect(steps == (target.map { [.compactHistory(to: $0)] } ?? []))
    }

    @Test(
        arguments: [
            (500, 500, nil), (501, 400, "automatic compaction is off"), (799, 0, nil),
            (800, 0, "delete keys"), (1000, 0, "refuses puts"), (1000, 10, "delete keys"),
        ] as [(Int64, Int64, String?)]
    )
    func `the status warns with the remedy that helps`(bytes: Int64, history: Int64, words: String?)
    {
        let seen = cluster(bytes: bytes, history: history)
        let shown = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(shown.warnings?.map { $0.contains(words ?? "") } == words.map { _ in [true] })
        #expect((shown.condition(.degraded)?.status == .true) == (bytes >= 1000))
    }
}
