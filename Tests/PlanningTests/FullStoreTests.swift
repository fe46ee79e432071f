import ClusterAPI
import ClusterModel
import Rules
import Testing

/// The NOSPACE alarm: how the operator frees space, and what is left to the user.
@Suite struct FullStoreTests {
    @Test func `NOSPACE is handled by compacting, defragmenting the leader last, and disarming`() {
        var seen = Orders.full()
        #expect(plan(seen).steps == [.compact])
        seen.quotaRemediation.compaction = .init(revision: 5, at: Orders.now.monotonic)
        #expect(plan(seen).steps == [.defragment(member: "orders-1")])
        seen.quotaRemediation.defragmented = ["orders-1", "orders-2"]
        #expect(plan(seen).steps == [.moveLeader(to: "orders-1")])
        let led = seen.members.indices.reduce(seen) { all, index in
            all.with(index) { $0.probe.leaderID = seen.known.members[2].id }
        }
        #expect(plan(led).steps == [.defragment(member: "orders-0")])
        seen.quotaRemediation.defragmented.insert("orders-0")
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason).contains(.noSpace))
        for index in 0..<3 { seen = seen.with(index) { $0.probe.dbSize = 899 } }
        #expect(plan(seen).steps == [.disarm(seen.alarms)])
    }

    @Test func `a member that reclaims its space needs no defragmentation to end NOSPACE`() {
        var seen = Orders.full()
        for index in 0..<3 {
            seen = seen.with(index) {
                $0.probe.index = .init(bytes: 1, historyBytes: 0, limit: 1000)
                $0.probe.dbSizeInUse = 900
            }
        }
        #expect(plan(seen).steps == [.compact])
        seen.quotaRemediation.compaction = .init(revision: 5, at: Orders.now.monotonic)
        #expect(plan(seen).steps.isEmpty && plan(seen).notes.map(\.reason).contains(.noSpace))
        for index in 0..<3 { seen = seen.with(index) { $0.probe.dbSizeInUse = 899 } }
        #expect(plan(seen).steps == [.disarm(seen.alarms)])
        // A member of 0.6.0 beside them still does.
        #expect(
            plan(seen.with(2) { $0.probe.index = nil }).steps == [.defragment(member: "orders-2")]
        )
    }

    @Test func `a full database is compacted again after keys are deleted`() {
        var seen = Orders.full()
        let long = seen.now.monotonic - .seconds(30)
        seen.quotaRemediation.compaction = .init(revision: 5, at: long)
        seen.quotaRemediation.defragmented = ["orders-0", "orders-1", "orders-2"]
        #expect(plan(seen).steps.isEmpty)
        for index in 0..<3 { seen = seen.with(index) { $0.probe.revision = 6 } }
        #expect(plan(seen).steps == [.compact])
        // Not repeatedly while a user deletes keys one by one.
        seen.quotaRemediation.compaction?.at = long + .seconds(1)
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `a member whose live data fills most of its quota is not defragmented`() {
        var seen = Orders.full()
        seen.quotaRemediation.compaction = .init(revision: 5, at: seen.now.monotonic)
        for index in 0..<3 { seen = seen.with(index) { $0.probe.dbSizeInUse = 900 } }
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason).contains(.noSpace))
        seen = seen.with(2) { $0.probe.dbSizeInUse = 899 }
        #expect(plan(seen).steps == [.defragment(member: "orders-2")])
    }

    @Test
    func `upstream etcd is defragmented after a compaction even if dbSizeInUse is still high`() {
        var seen = Orders.full()
        seen.quotaRemediation.compaction = .init(revision: 5, at: seen.now.monotonic)
        for index in 0..<3 { seen = seen.with(index) { $0.probe.dbSizeInUse = 900 } }
        var record = seen.known
        record.applied.spec.engine = .etcd(version: nil, binary: "/usr/bin/etcd")
        seen.record = .read(record)
        #expect(plan(seen).steps == [.defragment(member: "orders-1")])
    }

    @Test func `rule 9: a member without disk space to defragment does not block the others`() {
        var seen = Orders.full()
        seen.quotaRemediation.compaction = .init(revision: 5, at: seen.now.monotonic)
        for index in 0..<3 { seen = seen.with(index) { $0.probe.dbSizeInUse = 500 } }
        func disk(_ member: String, _ free: Int64) -> DiskSpace {
            DiskSpace(free: (256 << 20) + free, folder: "/\(member)", members: [member])
        }
        seen.disks = [disk("orders-1", 499), disk("orders-2", 500)]
        #expect(plan(seen).steps == [.defragment(member: "orders-2")])
        seen.quotaRemediation.defragmented = ["orders-0", "orders-2"]
        let told = plan(seen).notes.last { $0.reason == .diskPressure }?.message
        #expect(
            plan(seen).steps.isEmpty && told?.contains("not enough free space in /orders-1") == true
        )
    }

    @Test func `NOSPACE handling uses the quota that the members run with, not an edited one`() {
        var seen = Orders.full()
        seen.quotaRemediation.compaction = .init(revision: 5, at: seen.now.monotonic)
        seen.quotaRemediation.defragmented = ["orders-0", "orders-1", "orders-2"]
        seen.spec.storage.quota = Quantity(bytes: 9000)
        let told = plan(seen).notes.last { $0.reason == .noSpace }?.message
        #expect(told?.contains("once the members have the new quota of 9k") == true)
        seen.spec.storage.quota = Quantity(bytes: 500)
        let lowered = plan(seen).notes.last { $0.reason == .noSpace }?.message
        #expect(lowered?.contains("delete keys until the database is below 90% of 1k") == true)
    }

    @Test func `rule 18: a full database is not defragmented if that would lose quorum`() {
        var seen = Orders.full().hanging(2, for: .seconds(5))
        seen.quotaRemediation.compaction = .init(revision: 5, at: seen.now.monotonic)
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason).contains(.noSpace))
        let five = Orders.voters(5)
        seen.spec = five.spec
        seen.memberList = five.memberList
        seen.record = five.record
        // It also waits while a member may be restarting.
        seen.members = five.hanging(4, for: .seconds(5)).members
        #expect(plan(seen).steps.isEmpty)
        seen.members = five.hanging(4, for: .seconds(99), restarted: true).members
        #expect(plan(seen).steps == [.defragment(member: "orders-1")])
    }

    @Test func `a NOSPACE alarm of a member that no longer exists is disarmed`() {
        var seen = Orders.healthy()
        seen.alarms = [Alarm(.noSpace, memberID: "0")]
        #expect(plan(seen).steps == [.disarm(seen.alarms)])
    }
}
