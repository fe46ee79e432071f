import ClusterAPI
import ClusterModel
import Controller
import SeededRandom
import SimulationKit

/// The sizes of an external etcd's databases, and a rival operator that defragments them too.
final class ExternalDatabases {
    private static let quota: Int64 = 1 << 30
    private static let keys: Int64 = 100 << 20

    private unowned let etcd: ExternalEtcd
    private var generator: Generator
    /// The bytes of keys and history.
    private var used = ExternalDatabases.keys
    /// The file sizes, by member ID.
    private var sizes: [UInt64: Int64] = [:]
    private var lock: (isRivals: Bool, until: Int)?
    private var isGrowing = true

    init(_ etcd: ExternalEtcd, _ generator: Generator) {
        (self.etcd, self.generator) = (etcd, generator)
    }

    private var site: Site { etcd.site }
    private var machine: OperatorWorld { site.machine }
    private var now: Int { site.stage.now }
    private var voters: [UInt64] { site.leader?.roster.voters.map(\.id) ?? [] }
    private var busy: [SimulatedProcess] { machine.processes.filter { $0.isBusy(at: now) } }

    func describe(_ replica: Replica, in probe: inout Probe) {
        (probe.dbSize, probe.dbSizeInUse) = (max(sizes[replica.id] ?? 0, used), used)
        probe.quota = Self.quota
    }

    func stopGrowing() { isGrowing = false }

    /// Why maintenance has not caught up; nil if it has.
    var unsettled: String? {
        if !machine.alarms.isEmpty { return "the etcd has the alarm NOSPACE" }
        let isLarge = voters.contains { sizes[$0] ?? 0 > used + Self.quota / 2 }
        return isLarge ? "a member is not defragmented" : nil
    }

    // MARK: - Clients, the administrator and the rival

    func supervise() {
        if let held = lock, now >= held.until { lock = nil }
        followAdvice()
        guard isGrowing, machine.alarms.isEmpty, let leader = site.leader else { return }
        if generator.chance(0.02) {
            used = Self.quota
            for id in voters { sizes[id] = used }
            machine.alarms = [Alarm(.noSpace, memberID: EtcdMemberID(leader.id))]
            machine.note(.fault, "the etcd's history fills its quota")
        } else if generator.chance(0.1) {
            for id in voters { sizes[id] = Self.quota * 3 / 4 }
        } else if lock == nil, busy.isEmpty, generator.chance(0.3) {
            // The rival holds the lock, but is slow to use it.
            lock = (true, now + generator.seconds(3...12))
        }
    }

    private func followAdvice() {
        guard used > Self.keys, let leader = site.leader, site.says("etcdctl compact") else {
            return
        }
        site.stage.count(.externalCompactedAsAdvised)
        used = Self.keys
        machine.compactRevisions[leader.clusterID] = leader.story.revision
    }

    // MARK: - The operator's requests

    func handle(_ request: MaintenanceRequest, at member: Replica, _ leader: Replica, _ url: String)
        throws(MemberError)
    {
        switch request {
        case .lock:
            guard machine.alarms.isEmpty else { throw MemberError(.notYet, "no space") }
            guard lock == nil else {
                site.stage.count(.externalLockTaken)
                throw MemberError(.notYet, "another operator holds the lock")
            }
            lock = (false, now + Int(MaintenanceRequest.lockSeconds) * 1_000_000)
        case .unlock:
            if lock?.isRivals == true { report("the operator released its rival's lock") }
            lock = nil
        case .moveLeader(let id):
            guard member.isLeader else { throw MemberError(.notYet, "etcdserver: not leader") }
            machine.transferLeadership(from: member, to: try machine.transferee(id, of: member))
            site.stage.count(.externalLeaderMoved)
        case .defragment:
            if machine.alarms.isEmpty, lock?.isRivals != false {
                report("the operator defragmented a member without the lock")
            }
            if !busy.isEmpty { report("two members are defragmented at once") }
            machine.listener(url)?.busyUntil = now + generator.within(10_000...4_000_000)
            sizes[member.id] = used
            site.stage.count(.externalDefragmented)
        case .disarmNoSpace:
            if used >= Self.quota { report("the operator cleared NOSPACE without room") }
            if !machine.alarms.isEmpty { site.stage.count(.externalAlarmCleared) }
            machine.alarms = []
        }
    }

    /// A plan may defragment a member only if the probes have shown every voter to be healthy.
    func check(_ member: String, _ seen: Observation) {
        let answered = seen.endpoints.filter { $0.list != nil }.map(\.probe.memberID)
        let silent = seen.memberList?.entries.first { !answered.contains($0.id) }
        guard let silent else { return }
        report("the operator defragments \(member) while \(silent.name) does not serve")
    }

    private func report(_ text: String) { site.report(SiteChecker.maintenance, text) }
}
