import ClusterAPI
import Planning
import StateFiles
import TestKit
import Testing

/// The record stores one activity in the four fields of earlier releases.
@Suite struct ActivityTests {
    private static let recovery = Recovery(why: "a test", at: Timestamp(seconds: 1))
    private static let seed = edited(Sample.record(phase: .bootstrapped)) {
        $0.reserveSeed(at: Timestamp(seconds: 1))
    }.reservedSeed

    private func record(_ activity: Activity) -> ClusterRecord {
        edited(Sample.record(phase: .bootstrapped)) { $0.activity = activity }
    }

    private func stored(_ activity: Activity) -> String {
        String(decoding: JSON.encode(record(activity), pretty: false), as: UTF8.self)
    }

    private func read(_ text: String) throws -> ClusterRecord {
        try JSON.decode(ClusterRecord.self, from: Array(text.utf8))
    }

    @Test func `each activity is read as it was written`() throws {
        let seed = try #require(Self.seed)
        let rebuilds: [Rebuild] = [
            .standby(nil), .standby(seed), .cloning(Self.recovery, nil), .preparing(seed),
            .switching(Self.recovery, nil),
            .cloning(Self.recovery, seed),
            .switching(Self.recovery, seed),
        ]
        for activity in [.planned, .bootstrapping, .serving] + rebuilds.map(Activity.rebuilding) {
            #expect(try read(stored(activity)) == record(activity))
        }
    }

    @Test func `a member's copy of a standby's record from an older release is a standby`() throws {
        let copy = stored(.rebuilding(.standby(nil))).replacing("\"planned\"", with: "\"started\"")
        #expect(copy.contains("\"started\""))
        #expect(try read(copy).activity == .rebuilding(.standby(nil)))
        let promoted = copy.replacing("\"started\"", with: "\"bootstrapped\"")
        #expect(try read(promoted).activity == .serving)
    }

    @Test func `fields that contradict each other are refused`() {

        let planned = stored(.rebuilding(.cloning(Self.recovery, nil)))
            .replacing("\"started\"", with: "\"planned\"")
        #expect(throws: (any Error).self) { try read(planned) }
    }

    @Test func `the record has no property that its coding does not know`() {
        let count = Mirror(reflecting: record(.serving)).children.count
        #expect(count == 41, "add the property to init(from:) and encode(to:), then count it here")
    }

    @Test func `an operation that has to wait names what keeps it out`() {
        func obstacle(to operation: Planning.Operation, _ record: ClusterRecord) -> String? {
            record.obstacle(to: operation, under: record.accepted.spec)?.message
        }
        let switching = record(.rebuilding(.switching(Self.recovery, nil)))
        #expect(obstacle(to: .users, switching) == "the cluster is being restored or recovered")
        #expect(obstacle(to: .shutdown, switching) == nil)
        #expect(
            obstacle(to: .backups, record(.rebuilding(.standby(nil)))) == "the cluster is a standby"
        )
        let down = edited(record(.serving)) { $0.want(.down) }
        #expect(obstacle(to: .backups, down) == "the cluster is down")
        #expect(obstacle(to: .restore, down) == nil)
        let paused = edited(record(.serving)) { $0.accepted.spec.paused = true }
        #expect(obstacle(to: .restore, paused) == "the cluster is paused")
    }
}
