import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Defragmentation of an external etcd, whose leader is etcd-1.
@Suite struct ExternalMaintenanceTests {
    private static let mebibyte: Int64 = 1 << 20

    /// - Parameter sizes: The size of each member's file in MiB, of which `used` are in use.
    private func observation(
        sizes: [Int64] = [900, 900, 900],
        used: Int64 = 100,
        edit: (Int, inout Probe) -> Void = { _, _ in }
    ) -> Observation {
        let responses: [Endpoint] = ExternalEtcd().responses.enumerated().map { index, endpoint in
            var probe = endpoint.probe
            (probe.dbSize, probe.dbSizeInUse) = (sizes[index] * Self.mebibyte, used * Self.mebibyte)
            (probe.version, probe.quota) = ("3.6.0", 900 * Self.mebibyte)
            edit(index + 1, &probe)
            let list = probe.isServing ? endpoint.list : nil
            return Endpoint(url: endpoint.url, probe: probe, list: list)
        }
        var seen = ExternalEtcd.known().probing(responses)
        seen.spec.maintenance.defragment.schedule = try? Schedule(parsing: "@daily")
        seen.defragmentDue = ["etcd-1", "etcd-2", "etcd-3"]
        return seen
    }

    private func full(_ observation: Observation) -> Observation {
        var seen = observation
        seen.alarms = [Alarm(.noSpace, memberID: EtcdMemberID(2))]
        (seen.defragmentDue, seen.oldestRevision) = ([], 1)
        seen.externalMaintenance.sizeAtAlarm = 900 * Self.mebibyte
        return seen
    }

    private func turn(of name: String) -> [Step] { [.external(.defragment(member: name))] }

    private func warnings(_ seen: Observation) -> String {
        let found = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        return (found.warnings ?? []).joined(separator: "\n")
    }

    @Test func `followers come first, and only members that would shrink`() {
        #expect(plan(observation()).steps == turn(of: "etcd-2"))
        #expect(plan(observation(sizes: [900, 100, 900])).steps == turn(of: "etcd-3"))
        #expect(plan(observation(sizes: [900, 100, 100])).steps == turn(of: "etcd-1"))
        #expect(plan(observation(sizes: [200, 100, 100])).steps.isEmpty)
    }

    @Test func `without a schedule, even NOSPACE causes no request`() {
        var seen = full(observation())
        seen.spec.maintenance.defragment.schedule = nil
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `a silent member holds the defragmentation, and is named`() {
        let seen = observation { if $0 == 3 { $1 = Probe(.unreachable) } }
        #expect(plan(seen).steps.isEmpty)
        #expect(warnings(seen).contains("cannot reach etcd-3 (http://10.0.0.3:2379)"))
    }

    @Test func `a member that was not probed yet is not called unreachable`() {
        var seen = observation()
        seen.endpoints.removeLast()
        #expect(!warnings(seen).contains("cannot reach"))
    }

    @Test func `nothing is defragmented or disarmed under CORRUPT`() {
        for var seen in [observation(), full(observation(sizes: [100, 100, 100]))] {
            seen.alarms.append(Alarm(.corrupt, memberID: EtcdMemberID(3)))
            #expect(plan(seen).steps.isEmpty)
        }
    }

    @Test(arguments: [("3.4.34", false), ("3.4.35", true), ("3.5.16", false), ("3.5.17", true)])
    func `a release that can panic on a full disk is refused`(version: String, isSafe: Bool) {
        let seen = observation { if $0 == 3 { $1.version = version } }
        #expect(plan(seen).steps.isEmpty != isSafe)
        #expect(warnings(seen).contains("etcd-3 runs etcd \(version)") != isSafe)
    }

    @Test func `a failure stops the run, also under NOSPACE`() {
        for var seen in [observation(), full(observation())] {
            seen.externalMaintenance.failure = "cannot defragment etcd-2: no space left on device"
            #expect(plan(seen).steps.isEmpty)
            #expect(warnings(seen).contains("no space left on device"))
        }
    }

    @Test(arguments: [true, false])
    func `NOSPACE is cleared once every member has room`(reportsQuota: Bool) {
        func steps(_ sizes: [Int64]) -> [Step] {
            let seen = observation(sizes: sizes, used: 800) { if !reportsQuota { $1.quota = nil } }
            return plan(full(seen)).steps
        }
        #expect(steps([900, 900, 900]) == turn(of: "etcd-2"))
        #expect(steps([900, 800, 800]) == turn(of: "etcd-1"))
        #expect(steps([800, 800, 800]) == [.external(.disarmNoSpace)])
    }

    @Test func `after a useless defragmentation, only a compaction causes another`() {
        var seen = full(observation(used: 900))
        seen.externalMaintenance.defragmentedAt = ["etcd-2": 1]
        #expect(plan(seen).steps.isEmpty)
        let advice = plan(seen).notes.first { $0.reason == .noSpace }?.message ?? ""
        #expect(advice.contains("-- etcdctl compact 500`"))
        seen.oldestRevision = 500
        #expect(plan(seen).steps == turn(of: "etcd-2"))
    }
}
