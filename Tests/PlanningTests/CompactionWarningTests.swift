import ClusterAPI
import Planning
import Rules
import Testing

@Suite struct CompactionWarningTests {
    private func cluster(using bytes: Int64) -> Observation {
        var seen = Orders.healthy().with { $0.applied.spec.storage.quota = Quantity(bytes: 1000) }
        seen.spec.storage.quota = Quantity(bytes: 1000)
        return seen.with(1) { ($0.probe.dbSize, $0.probe.dbSizeInUse) = (800, bytes) }
    }

    private func warning(_ seen: Observation) -> Note? {
        plan(seen).notes.first { $0.reason == .compactionDisabled }
    }

    @Test func `a cluster without compaction is warned once it uses half of its quota`() throws {
        #expect(warning(cluster(using: 500)) == nil)
        let seen = cluster(using: 501)
        let note = try #require(warning(seen))
        #expect(note.weight == .advice)
        #expect(note.message.contains("spec.settings.autoCompaction.mode"))
        let shown = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(shown.warnings == [note.message])
        #expect(shown.condition(.degraded)?.status == .false)
    }

    @Test func `a growing database repeats no event`() throws {
        let earlier = try #require(warning(cluster(using: 600)))
        #expect(warning(cluster(using: 700))?.isAbout(earlier) == true)
    }

    @Test func `automatic compaction ends the warning`() {
        var seen = cluster(using: 700)
        seen.spec.settings.autoCompaction.mode = .periodic
        #expect(warning(seen) == nil)
    }

    @Test func `a client that keeps compacting ends the warning, but one old compaction does not`()
    {
        func compacted(at revisions: [Int64]) -> Observation {
            var seen = cluster(using: 700)
            seen.comparisons = revisions.map { revision in
                let answer = HashComparison.Answer(hash: 1, compactRevision: revision)
                let answers = ["orders-0": answer, "orders-1": answer, "orders-2": answer]
                return HashComparison(at: Orders.now.monotonic, revision: 5, answers: answers)
            }
            return seen
        }
        #expect(warning(compacted(at: [2, 4])) == nil)
        #expect(warning(compacted(at: [4, 4])) != nil)
        #expect(warning(compacted(at: [4])) != nil)
    }

    @Test func `the NOSPACE alarm replaces the warning`() {
        #expect(warning(Orders.full().with(1) { $0.probe.dbSizeInUse = 1000 }) == nil)
    }
}
