import BackupJobs
import ClusterAPI
import Controller
import Testing

/// How users specify a point in a cluster's history.
@Suite struct MomentTests {
    private typealias Moment = PointInTime

    @Test func `a restore point is a time, a revision or a backup name`() {
        #expect(Moment("1200").wanted.revision == 1200)
        let time = Moment("2026-11-22T10:15:00+01:00").wanted.time
        #expect(time != nil && time == Timestamp("2026-11-22T09:15:00Z"))
        for name in ["latest", "full-20261122-101500-1f2e3d4c", "full-1+", "full-1+x", "a+1+2"] {
            let moment = Moment(name)
            #expect(moment.wanted.backup == name && moment.distance == nil)
            #expect(moment.wanted.time == nil && moment.wanted.revision == nil)
        }
    }

    @Test(arguments: [
        "5m", "300s", "2026-11-22T10:15:00Z", "2026-11-22T10:15Z", "2026-11-22T11:15+01",
        "2026-11-22 11:15:00 +0100", "2026-11-22T04:45-05:30", "2026-11-22 10:15 UTC",
    ])
    func `a typed restore time is normalized to RFC 3339, also in the form TIMELINE@TIME`(
        text: String
    ) throws {
        let now = try #require(Timestamp("2026-11-22T10:20:00Z"))
        #expect(try Moment.canonical(text, now: now) == "2026-11-22T10:15:00Z")
        let wanted = Moment(try Moment.canonical("1f2e3d4c-2@\(text)", now: now)).wanted
        #expect(wanted.timeline == "1f2e3d4c-2")
        #expect(wanted.time == Timestamp("2026-11-22T10:15:00Z"))
    }

    @Test(arguments: [
        "0", "1200", "now", "latest", "full-20261122-101500-1234567d", "full-1+5", "1234567d-1",
        "1234567d-1@0",
    ])
    func `a backup name or revision is never parsed as a restore time`(text: String) throws {
        #expect(try Moment.canonical(text, now: Timestamp(seconds: 0)) == text)
    }

    @Test(arguments: [
        ("2026-11-22T10:15", "with a zone"), ("1f2e3d4c-2@2026-11-22 10:15:00", "with a zone"),
        ("10:15", "with a zone"), ("24:00Z", "such as"), ("2026-11-22 10:15 CET", "such as"),
        ("2026-11-22 10:15 UTC+1", "such as"), ("2026-11-22T10:15.5Z", "such as"),
        ("2026-11-22T10:15+01:", "such as"),
    ])
    func `an ambiguous restore time is refused with advice`(text: String, advice: String) {
        let error = #expect(throws: ValueError.self) {
            try Moment.canonical(text, now: Timestamp(seconds: 0))
        }
        #expect(error?.description.contains(advice) == true)
    }

    @Test(arguments: [
        ("10:15:43Z", "2026-11-22T10:15:43Z"), ("10:20Z", "2026-11-22T10:20:00Z"),
        ("10:20:00.5Z", "2026-11-21T10:20:00.5Z"), ("17:56:43Z", "2026-11-21T17:56:43Z"),
        ("00:30+14", "2026-11-21T10:30:00Z"), ("23:00-11:00", "2026-11-22T10:00:00Z"),
        ("1f2e3d4c-2@10:15 UTC", "1f2e3d4c-2@2026-11-22T10:15:00Z"),
    ])
    func `a time of day means its most recent occurrence`(text: String, expected: String) throws {
        let now = try #require(Timestamp("2026-11-22T10:20:00Z"))
        #expect(try Moment.canonical(text, now: now) == expected)
    }

    @Test func `BACKUP+N means N revisions after that backup`() throws {
        let moment = Moment("full-1+12")
        #expect(moment.wanted.backup == "full-1" && moment.distance == 12)
        let restore = try moment.restore(from: 100)
        #expect(restore.backup == "full-1" && restore.revision == 112)
        #expect(try Moment("full-1").restore(from: 100).revision == nil)
        #expect(try Moment("full-1+\(Int64.max)").restore(from: 1).revision == Int64.max)
    }

    @Test func `latest+N is rejected as a restore point`() {
        let error = #expect(throws: OperatorError.self) {
            try Moment("latest+3").restore(from: 100)
        }
        #expect(error?.description.contains("specify a backup by name: NAME+3") == true)
    }

    @Test
    func `the restore point "now" selects the live cluster, and "latest" selects the backups`() {
        #expect(ClusterSnapshot.Moment("now") == .now)
        #expect(ClusterSnapshot.Moment("latest") == .past(Moment("latest")))
    }
}
