import Adapters
import ClusterAPI
import ClusterModel
import Controller
import ProcessesAndFiles
import StorageDoubles
import TestKit
import Testing

/// The record stores one activity in the four fields of earlier releases.
@Suite struct ActivityTests {
    private static let recovery = Recovery(why: "a test", at: Timestamp(seconds: 1))
    private static let seed = edited(Sample.record(.serving)) {
        $0.reserveSeed(at: Timestamp(seconds: 1))
    }.activity.reservedSeed

    private func record(_ activity: Activity) -> ClusterRecord {
        edited(Sample.record(.serving)) { $0.activity = activity }
    }

    private func stored(_ activity: Activity) -> String {
        String(decoding: JSON.encode(record(activity), pretty: false), as: UTF8.self)
    }

    private func read(_ text: String) throws -> ClusterRecord {
        try JSON.decode(ClusterRecord.self, from: Array(text.utf8))
    }

    @Test func `every lifecycle state survives a JSON round trip of the persisted cluster record`()
        throws
    {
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

    @Test
    func `a standby cluster that an older release saved as "started" is decoded as a standby`()
        throws
    {
        let copy = stored(.rebuilding(.standby(nil))).replacing("\"planned\"", with: "\"started\"")
        #expect(copy.contains("\"started\""))
        #expect(try read(copy).activity == .rebuilding(.standby(nil)))
        let promoted = copy.replacing("\"started\"", with: "\"bootstrapped\"")
        #expect(try read(promoted).activity == .serving)
    }

    @Test func `the record of a standby promotion in progress survives a JSON round trip`() throws {
        var promoting = record(.rebuilding(.promoting(nil)))
        let time = Timestamp(seconds: 1)
        promoting.restores = [
            RestoreRecord(id: ClusterRecord.promotionID, begun: time, source: "a", revision: 1)
        ]
        let bytes = JSON.encode(promoting, pretty: false)
        #expect(try JSON.decode(ClusterRecord.self, from: bytes) == promoting)
    }

    @Test func `an illegal state transition changes nothing and is reported as a broken invariant`()
    {
        var planned = record(.planned)
        #expect(planned.brokenInvariant == nil)
        planned.advance(.beginSwitch(Self.recovery))
        #expect(planned.activity == .planned)
        #expect(planned.brokenInvariant == "beginSwitch is not possible in its state (planned)")
    }

    @Test
    func `marking a cluster as bootstrapped before its members start fails, and saves nothing`()
        async throws
    {
        let disk = MemoryDisk()
        let directory = try StateDirectory(creating: "/state", on: disk).cluster(Sample.name)
        let executor = Executor(on: directory, runtime: FakeMembers(disk: disk, withLog: []))
        let planned = record(.planned)
        var known: ClusterRecord? = planned
        let error = await #expect(throws: OperatorError.self) {
            try await executor.run(.markBootstrapped, &known, planned.accepted, source: "a")
        }
        #expect(error?.description.contains("serve is not possible") == true)
        #expect(known == planned)
        #expect(try directory.record() == nil)
    }

    @Test func `a cluster record with contradictory fields fails to decode`() {
        let planned = stored(.rebuilding(.cloning(Self.recovery, nil)))
            .replacing("\"started\"", with: "\"planned\"")
        #expect(throws: (any Error).self) { try read(planned) }
    }

    @Test func `a blocked operation reports the cluster state that blocks it`() {
        func obstacle(to operation: ClusterModel.Operation, _ record: ClusterRecord) -> String? {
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
