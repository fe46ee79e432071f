import ClusterAPI
import ClusterModel
import Testing

@Suite struct LogPauseTests {
    private func sample(_ revision: Int64, at second: Int64) -> SampledSpan.Sample {
        .init(revision: revision, time: Timestamp(seconds: second))
    }

    private func pause(_ samples: [(Int64, Int64)]) -> LogPause {
        var pause = LogPause(timelineName: "aa-1")
        for (revision, second) in samples { pause.add(sample(revision, at: second)) }
        return pause
    }

    @Test func `a pause keeps the ends of a quiet run, and nothing that goes backwards`() {
        let found = pause([(5, 1), (5, 2), (5, 3), (4, 4), (7, 2), (8, 5)]).samples
        #expect(found == [sample(5, at: 1), sample(5, at: 3), sample(8, at: 5)])
    }

    @Test func `a job takes only the samples between the saved revision and its first read`() {
        let all = pause([(3, 1), (5, 2), (8, 3), (9, 4), (12, 5)])
        let found = all.samples(from: 5, before: sample(9, at: 4))
        #expect(found == [sample(5, at: 2), sample(8, at: 3)])
    }

    @Test func `samples stay until the log has passed their time`() {
        var all = pause([(3, 1), (5, 2), (8, 3)])
        var log = LogObservation(incarnation: 1, first: 1, revision: 5)
        all.follow(log)
        #expect(all.samples.count == 3)
        log.time = Timestamp(seconds: 2)
        all.follow(log)
        #expect(all.samples == [sample(8, at: 3)])
    }
}
