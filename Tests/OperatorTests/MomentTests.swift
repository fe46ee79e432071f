import BackupJobs
import ClusterAPI
import Controller
import Testing

/// How people name a moment of a cluster's.
@Suite struct MomentTests {
    private typealias Moment = PointInTime

    @Test func `a moment is a time, a revision, or a backup`() {
        #expect(Moment("1200").wanted.revision == 1200)
        let time = Moment("2026-11-22T10:15:00+01:00").wanted.time
        #expect(time != nil && time == Timestamp("2026-11-22T09:15:00Z"))
        for name in ["latest", "full-20261122-101500-1f2e3d4c", "full-1+", "full-1+x", "a+1+2"] {
            let moment = Moment(name)
            #expect(moment.wanted.backup == name && moment.distance == nil)
            #expect(moment.wanted.time == nil && moment.wanted.revision == nil)
        }
    }

    @Test func `so many revisions after a backup are a revision`() throws {
        let moment = Moment("full-1+12")
        #expect(moment.wanted.backup == "full-1" && moment.distance == 12)
        let restore = try moment.restore(from: 100)
        #expect(restore.backup == "full-1" && restore.revision == 112)
        #expect(try Moment("full-1").restore(from: 100).revision == nil)
        #expect(try Moment("full-1+\(Int64.max)").restore(from: 1).revision == Int64.max)
    }

    @Test func `nothing comes after the latest`() {
        let error = #expect(throws: OperatorError.self) {
            try Moment("latest+3").restore(from: 100)
        }
        #expect(error?.description.contains("specify a backup by name: NAME+3") == true)
    }

    @Test func `now is no moment of the past`() {
        #expect(ClusterSnapshot.Moment("now") == .now)
        #expect(ClusterSnapshot.Moment("latest") == .past(Moment("latest")))
    }
}
