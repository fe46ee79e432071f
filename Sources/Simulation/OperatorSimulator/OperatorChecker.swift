import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import SimulationKit
import StorageDoubles

/// Checks the operator's actions against the safety rules. The numbers in the names of its checks
/// refer to the rules in Sources/Documentation/Safety.md.
final class OperatorChecker: @unchecked Sendable {  // because one thread drives the world
    unowned let world: OperatorWorld
    /// Members that have started with an empty WAL.
    private var begun: Set<UInt64> = []
    /// The IDs of all clusters that have had this name, oldest first.
    private(set) var clusters: [UInt64] = []
    /// The initial size of the first cluster.
    private var first = 0
    /// The index in `clusters` of the newest cluster that has acknowledged a write.
    private var newest = 0
    private(set) var acknowledged: [String: String] = [:]
    /// Rebuilt clusters that have not started yet, by cluster ID.
    private(set) var successors: [UInt64: PendingCluster] = [:]
    /// The puts of the seeds that were built before their restores began, by cluster ID.
    private var preparedSeeds: [UInt64: [Command]] = [:]
    /// The expected key-value pairs, by restore ID.
    private var wanted: [String: [String: String]] = [:]
    /// The keys that the cluster had before each completed restore, by restore ID.
    private(set) var given: [String: Set<String>] = [:]
    /// The first member started with a broken configuration, by generation.
    private var victims: [Int64: (name: String, joins: Bool)] = [:]
    /// Data directories of members that the operator has stopped and not started again.
    private var stopped: Set<String> = []
    private var learners = 0
    /// The record's next ordinal, and the number of planned members lost with the operator's files.
    private var ordinals = (next: 0, forgotten: 0)
    /// Voters that the operator disrupted and that have not recovered: how and when, by member ID.
    private var away: [UInt64: (how: String, at: Int)] = [:]
    /// The number of commands issued. `kept` is the latest one, once it is confirmed.
    private var orders = 0
    private var kept: ClusterCommand?
    /// Whether a user validly requested the cluster's deletion.
    private var mayBeDeleted = false
    private var deletionAskedAt: Int?
    /// The spec's state at the last reconcile.
    private var isPaused = false
    private var isHibernating = false
    /// The members that reported healthy when the background defragmentation was planned.
    private var saidBefore: Set<EtcdMemberID> = []
    /// The members whose data had diverged when the CORRUPT alarm was raised.
    private var rotten: Set<UInt64> = []
    /// The IDs of the clusters whose recovery a user approved.
    var agreedRecoveries: Set<String> = []
    /// When a history was last compacted, of which cluster, and by which operator process.
    var lastCompaction: (run: Int?, uid: String, at: Int)?
    /// The cluster ID of each entry in the trash, by its path.
    var trashOwners: [String: String] = [:]
    /// The WALs from before damage that left their databases intact, by data directory.
    var damagedLogs: [String: Replica.Log] = [:]

    init(_ world: OperatorWorld) { self.world = world }

    func report(_ name: String, _ text: String) {
        world.stage.report(name, text)
    }

    var count: Int { acknowledged.count }

    // MARK: - Member events

    /// Records that a member creates an empty WAL.
    ///
    /// - Parameter count: The size of a new cluster, or nil if the member joins an existing one.
    func begins(_ id: UInt64, of cluster: UInt64, asOneOf count: Int? = nil) {
        if !begun.insert(id).inserted {
            report(
                Self.beginning,
                "member \(String(id, radix: 16)) had a WAL, but started with an empty one"
            )
        }
        guard let count, !clusters.contains(cluster) else { return }
        if clusters.isEmpty {
            first = count
            // The delete command may have arrived before the first WAL was created.
            mayBeDeleted = mayBeDeleted && world.isUndeclared
        } else {
            let id = String(cluster, radix: 16)
            report(Self.twins, "cluster \(id) was bootstrapped over an existing cluster")
        }
        clusters.append(cluster)
    }

    func acknowledges(_ key: String, _ value: String, in cluster: UInt64) {
        acknowledged[key] = value
        guard let generation = clusters.firstIndex(of: cluster) else { return }
        if generation < newest {
            let id = String(cluster, radix: 16)
            report(Self.twins, "cluster \(id) acknowledged \(key) after it was replaced")
        }
        newest = max(newest, generation)
    }

    func isOfNewest(_ replica: Replica) -> Bool { replica.clusterID == clusters.last }

    func raisesCorrupt() {
        rotten = Set(world.processes.compactMap(\.replica).filter(\.isRotten).map(\.id))
    }

    /// Reports an alarm disarmed while a diverged member still votes. If all voters diverged alike,
    /// the operator cannot detect it.
    func disarmsCorrupt(_ roster: SimulatedMembership) {
        let voters = roster.voters.map(\.id)
        let sound = world.processes.compactMap(\.replica).filter { !$0.isRotten }.map(\.id)
        guard let wrong = voters.first(where: rotten.contains),
            voters.contains(where: sound.contains)
        else { return }
        report(
            Self.alarm,
            "the alarm was disarmed while diverged member \(String(wrong, radix: 16)) was a voter"
        )
    }

    // MARK: - User commands

    /// Records a user's command. It may take effect at any time, overriding earlier ones.
    func asks(_ command: ClusterCommand) -> (ClusterCommand, number: Int) {
        orders += 1
        if kept != command { kept = nil }
        if command == .delete, world.isUndeclared { mayBeDeleted = true }
        if command == .delete { deletionAskedAt = world.stage.now }
        return (command, orders)
    }

    /// Records that the spec was removed, possibly while a delete command is pending.
    func undeclares() {
        if let asked = deletionAskedAt, world.stage.now - asked < 60_000_000 { mayBeDeleted = true }
    }

    /// Records that the operator confirmed a command as done.
    func answers(_ order: (command: ClusterCommand, number: Int)) {
        guard order.number == orders else { return }
        kept = order.command
        if kept == .down { world.stage.count(.keptDown) }
    }

    func decides(_ plan: Plan, _ seen: Observation) {
        isPaused = seen.spec.paused
        for step in plan.steps where isPaused {
            if case .stop = step, seen.isOperatorExiting { continue }
            report(Self.pause, "the operator planned to \(step)")
        }
        // During adoption, the adopted members still need the managed ones for quorum.
        let adopts =
            if case .read(let record) = seen.record { record.activity.isAdopting } else { false }
        isHibernating = seen.spec.replicas == 0 && !adopts
        if let occasion = plan.replacementOccasion { world.stage.count(occasion) }
        if plan.correctsSettings { world.stage.count(.settingsCorrected) }
        if plan.phase == .paused { world.stage.count(.passPaused) }
        if plan.phase == .hibernated { world.stage.count(.passHibernated) }
        checkCompactionWarning(plan, seen)
        checkQuota(plan, seen)
        checkTransfers(plan, seen)
        if world.options.mistake == nil, let why = plan.refusedAdvice(seen) {
            report(Wait.acceptance, why)
        }
        if case .read(let record) = seen.record { ordinals.next = record.nextOrdinal }
        if let next = seen.rebuilt?.nextOrdinal, next < ordinals.next {
            ordinals = (next, ordinals.forgotten + ordinals.next - next)
        }
        if plan.steps.contains(.rebuild(.beginRecovery)) { checkConsent() }
        if plan.steps.contains(.rebuild(.keepOneSeed)) { world.stage.count(.oneSeedKept) }
        if case .rebuild(.placeSeeds(_?)) = plan.steps.first { world.stage.count(.seedsMoved) }
        if plan.steps.contains(.rebuild(.usePreparedSeed)) { switchesToPreparedSeed() }
        let defragments = plan.steps.contains { if case .defragment = $0 { true } else { false } }
        if defragments { saidBefore = world.run?.said ?? [] }
        guard plan.steps.contains(.setDesiredState(.deleted)) else { return }
        mayBeDeleted = world.mayGo && world.absence >= .seconds(600)
        if !mayBeDeleted {
            report(
                Self.unasked,
                "the cluster was marked for deletion after \(world.absence) without a spec"
            )
        }
    }

    /// Forgets the confirmed command, because the record of a never-started cluster was lost.
    func forgetsOrders() {
        kept = nil
    }

    /// Records that the cluster's files were moved to the trash.
    func forgetsCluster() {
        if !mayBeDeleted { report(Self.unasked, "the cluster's files were moved to the trash") }
        clusters = []
        first = 0
        newest = 0
        acknowledged = [:]
        successors = [:]
        given = [:]
        learners = 0
        ordinals = (0, 0)
        victims = [:]
        stopped = []
        away = [:]
        kept = nil
    }

    /// Records an action with effects outside the operator's own files.
    func acts(_ what: @autoclosure () -> String) {
        if isPaused { report(Self.pause, what()) }
    }

    func starts(_ data: String) {
        acts("\(data) was started")
        if isHibernating { report(Self.hibernation, "\(data) was started") }
        if kept == .down { report(Self.obedience, "\(data) was started after `down` completed") }
        guard let record = world.record, record.desired != .up else { return }
        report(
            Self.obedience,
            "\(data) was started although the desired state is \(record.desired)"
        )
    }

    /// Checks a launch before its process exists.
    func launches(_ data: String, _ arguments: [String], by program: String) {
        if program.hasSuffix("/\(DeclaredSettings.refused)") {
            report(Self.admission, "\(data) was started with the rejected binary \(program)")
        }
        let next = SimulatedProcess(
            id: 0,
            data: data,
            arguments,
            since: 0,
            parent: 0,
            isHidden: false
        )
        let others = world.processes.filter { $0.parent > 0 && $0.data != data }
        let tooSlow = others.first { other in
            next.beat * 5 > other.timeout || other.beat * 5 > next.timeout
        }
        if let tooSlow {
            report(
                Self.timing,
                "\(next.name) has heartbeat interval \(next.beat)ms and election timeout "
                    + "\(next.timeout)ms, but \(tooSlow.name) has \(tooSlow.beat)ms and "
                    + "\(tooSlow.timeout)ms"
            )
        }
        forgetsTrial(of: next)
        // A member that is already down may be started with any configuration.
        let isTaken = stopped.remove(data) != nil
        guard isTaken || world.launches[next.name] == nil,
            next.flags[DeclaredSettings.nonsense] != nil, let record = world.record,
            record.activity.hasBootstrapped,
            let generation = record.rollout?.target.metadata.generation,
            // Some members are started with the previous rollout's configuration.
            record.member(next.name).map({ !record.hasOutdatedConfig($0) }) ?? true
        else { return }
        // A member that was scaled down, or that a user removed, had not failed often enough.
        let isForgotten = record.departed.contains { departed in
            departed.member == victims[generation]?.name
                && (departed.cause == .scaledDown || departed.cause == .removed)
        }
        guard let first = victims[generation], !isForgotten else {
            return victims[generation] = (next.name, joins: !isTaken)
        }
        if first.name != next.name {
            report(
                Self.trial,
                "\(next.name) got the configuration that \(first.name) failed to start with"
            )
        }
    }

    /// Forgets a failed learner that is restarted with another configuration before the rollout has
    /// halted, as in a scale-up. It had not failed often enough to prove the configuration broken.
    private func forgetsTrial(of next: SimulatedProcess) {
        guard next.flags[DeclaredSettings.nonsense] == nil, let rollout = world.record?.rollout,
            rollout.halted == nil, let first = victims[rollout.target.metadata.generation],
            first.name == next.name, first.joins
        else { return }
        victims[rollout.target.metadata.generation] = nil
    }

    /// Forgets failed learners once the operator has lost their failure history. They held no data,
    /// so another may be tried.
    func forgetsJoiners() {
        victims = victims.filter { !$0.value.joins }
    }

    func mixesEngines(_ process: SimulatedProcess, _ owner: String) {
        report(
            Self.engine,
            "\(process.name) was started with engine \(process.engine) on data of engine \(owner)"
        )
    }

    // MARK: - Disruptions

    /// Records that the operator asks a running process to stop.
    func stops(_ process: SimulatedProcess, _ run: OperatorRun) {
        // `--stop-on-exit` stops every member, even of a paused cluster.
        if run.afterExit != nil { return }
        acts("process \(process.id) of \(process.name) was stopped")
        stopped.insert(process.data)
        // A learner stopped for another reason has not failed.
        if world.record?.desired != .up {
            victims = victims.filter { !$0.value.joins || $0.value.name != process.name }
        }
        guard let replica = process.replica, isOfNewest(replica), let record = world.record else {
            return
        }
        if kept == .up, record.desired == .down {
            report(Self.obedience, "\(process.name) was stopped after `up` completed")
        }
        if let recovery = record.activity.recovery, recovery.restore == nil {
            checkRecoveryIsNeeded(record)
        }
        guard record.desired == .up, record.accepted.spec.replicas > 0,
            record.activity.recovery == nil,
            let roster = world.newestRoster, roster.voters.contains(where: { $0.id == replica.id })
        else { return }
        disruptsVoter(replica.id, Self.restarted, run)
        let voters = run.voters.isEmpty ? Set(roster.voters.map(\.id)) : run.voters
        if isCorrection(of: replica.id, run) { return }
        // A rollout restarts a cluster of one or two members in place if it is healthy.
        if record.member(process.name)?.next != nil, voters.count < 3 {
            let isHealthy = voters.allSatisfy { run.said.contains(EtcdMemberID($0)) }
            if isHealthy && record.accepted.spec.replicas < 3 || !world.isServing(replica.id) {
                return
            }
        }
        checkQuorumLeft(
            replica.id,
            run,
            leaving: voters.subtracting([replica.id]),
            of: voters.count
        )
    }

    /// Records a mutating request to the members.
    func changes() {
        acts("the operator sent a mutating request to the members")
    }

    func removes(_ member: SimulatedMembership.Member, from leader: Replica, _ run: OperatorRun) {
        guard !member.isLearner else { return }
        disruptsVoter(member.id, "removed", run)
        let rest = Set(leader.roster.voters.map(\.id)).subtracting([member.id])
        checkQuorumLeft(member.id, run, leaving: rest, of: rest.count)
    }

    func deposes(_ leader: Replica, _ run: OperatorRun) {
        disruptsVoter(leader.id, "replaced as leader", run)
    }

    func defragments(_ replica: Replica, _ run: OperatorRun) {
        guard !replica.isLearner else { return }
        disruptsVoter(replica.id, "defragmented", run)
        let voters = run.voters
        let rest = voters.subtracting([replica.id])
        // If all other voters are healthy, waiting would not help.
        let serving = rest.count { saidBefore.contains(EtcdMemberID($0)) }
        if serving < rest.count, serving < voters.count / 2 + 1 {
            let name = String(replica.id, radix: 16)
            report(
                Self.quorum,
                "without \(name) only \(serving) of \(voters.count) voters would be healthy"
            )
        }
    }

    /// Rule 13: disrupt one voter at a time, until it is healthy again or no longer a voter.
    private func disruptsVoter(_ id: UInt64, _ how: String, _ run: OperatorRun) {
        notices()
        let name = String(id, radix: 16)
        let isServing = world.isServing(id)
        if let first = away.keys.filter({ $0 != id }).min(), let why = away[first]?.how, isServing {
            let other = String(first, radix: 16)
            report(
                Self.single,
                "\(name) was \(how) before \(other) (\(why) earlier) was healthy again"
            )
        }
        run.disruptions += 1
        if run.disruptions > 1 {
            report(Self.single, "\(name) was \(how) after another disruption in the same reconcile")
        }
        // A leadership transfer or defragmentation does not disrupt an already unhealthy member.
        if isServing || how == Self.restarted { away[id] = (how, world.stage.now) }
    }

    /// Expires disruptions. One ends when the member is or reports healthy, is no longer a voter,
    /// has been down long enough to count as failed, or was terminated by something else.
    func notices(_ said: Set<EtcdMemberID> = []) {
        guard !away.isEmpty else { return }
        let listed = world.newestRoster?.voters.map(\.id)
        let limit = world.options.unhealthyAfter * 1_000_000
        away = away.filter { id, step in
            listed?.contains(id) ?? true && !world.isServing(id)
                && !said.contains(EtcdMemberID(id)) && world.stage.now - step.at < limit
                && (step.how == Self.restarted || world.runs(id))
        }
    }

    private static let restarted = "restarted"

    /// Checks quorum against the health reported in this reconcile, which is all the operator can
    /// know.
    private func checkQuorumLeft(
        _ id: UInt64,
        _ run: OperatorRun,
        leaving rest: Set<UInt64>,
        of count: Int
    ) {
        let serving = rest.count { run.said.contains(EtcdMemberID($0)) }
        // Disrupting a member that did not respond costs no availability.
        guard serving < count / 2 + 1, !run.silent.contains(id) else { return }
        report(
            Self.quorum,
            "without \(String(id, radix: 16)) only \(serving) of \(count) voters would be healthy"
        )
    }

    func adds() { learners += 1 }

    // MARK: - Rebuilt clusters

    /// The initial state of a rebuilt cluster, kept until its seed runs.
    struct PendingCluster {
        let store: [String: String]
        /// The restore's ID, or nil for a recovery from quorum loss.
        let restore: String?
        /// The old cluster's revision.
        let revision: Int64
        /// The keys that the old cluster acknowledged and that survive on some member.
        let known: Set<String>
    }

    /// Records that a seed was built. The operator may crash before persisting that, and then build
    /// it again or abandon it.
    func makes(_ clusterID: UInt64, with puts: [Command]) {
        if world.record?.activity.recovery?.phase != .building,
            world.record?.activity.reservedSeed != nil
        {
            preparedSeeds[clusterID] = puts
            return
        }
        // The rebuild discards the failing members and their failure history.
        victims = [:]
        if clusters.contains(clusterID) {
            let id = String(clusterID, radix: 16)
            report(Self.loss, "cluster \(id) was created again after it had already run")
        }
        let store = SimulatedSnapshot(puts).story.store
        guard let record = world.record else { return }
        let logs = record.members.compactMap(world.log) + salvageableLogs(record)
        if record.activity.recovery?.source?.isDamaged == true {
            world.stage.count(.damageSalvaged)
        }
        let revision = logs.map(\.story.revision).max() ?? 0
        let restore = record.activity.recovery?.restore
        let dropped = checkDroppedKey(record)
        let known = acknowledged.keys.filter { key in
            key != dropped && logs.contains { $0.story.store[key] != nil }
        }
        successors[clusterID] = PendingCluster(
            store: store,
            restore: restore?.id,
            revision: revision,
            known: Set(known)
        )
        let saved = restore == nil ? store : savedStore(record)
        if let lost = known.sorted().first(where: { saved[$0] == nil }) {
            report(Self.loss, "key \(lost) is on a surviving member, but was not saved")
        }
        if restore == nil { checkAbsentData(of: record, against: store) }
        guard let restore else { return checkRecoveryIsNeeded(record) }
        if let wanted = wanted[restore.id], wanted != store {
            let count = "\(store.count) instead of \(wanted.count) keys"
            report(Self.target, "restore \(restore.id) contains \(count)")
        }
    }

    /// A prepared seed is judged by what the old members hold once they have stopped.
    private func switchesToPreparedSeed() {
        guard let record = world.record, let source = record.activity.recovery?.source,
            let id = record.seeds(of: source).flatMap({ UInt64($0.clusterID, radix: 16) }),
            let puts = preparedSeeds[id]
        else { return }
        makes(id, with: puts)
    }

    /// The key-value pairs in a restore's safety backup.
    private func savedStore(_ record: ClusterRecord) -> [String: String] {
        if let names = record.activity.recovery?.deferred?.members {
            // Their directories go to the trash; `checkSafetyBackups` verifies that one is saved.
            let logs = names.compactMap(record.member).compactMap(world.log)
            let newest = logs.max { ($0.lastTerm, $0.lastIndex) < ($1.lastTerm, $1.lastIndex) }
            return newest?.story.store ?? [:]
        }
        guard let salvaged = record.activity.recovery?.salvaged,
            let bytes = try? world.disk.read("\(world.root)/\(salvaged.snapshot)")
        else { return [:] }
        return SimulatedSnapshot(reading: bytes).story.store
    }

    private func checkConsent() {
        guard world.options.asksForConsent, let id = world.record?.clusterID,
            !agreedRecoveries.contains(id)
        else { return }
        report(Self.consent, "recovery of cluster \(id) was planned without approval")
    }

    /// Records the data that a requested restore must produce.
    func wants(_ restore: DeclaredRestore) {
        guard let bytes = try? world.disk.read(restore.file) else { return }
        wanted[restore.id] = SimulatedSnapshot(reading: bytes).story.store
    }

    /// Records that a member started. The start of a seed ends the old cluster.
    func runs(_ replica: Replica) {
        begun.insert(replica.id)
        guard let next = successors.removeValue(forKey: replica.clusterID) else { return }
        clusters.append(replica.clusterID)
        // Adopted members that never learned of their removal now have no peer to learn it from.
        world.killAdoptedMembers()
        if replica.story.revision <= next.revision {
            report(
                Self.revisions,
                "the new cluster starts at revision \(replica.story.revision), but the old one"
                    + " reached \(next.revision)"
            )
        }
        if let id = next.restore {
            if given[id] != nil { report(Self.once, "restore \(id) ran again") }
            given[id] = next.known
            world.stage.count(.restored)
        } else {
            for key in acknowledged.keys where next.store[key] == nil {
                world.stage.count(.writeForgiven)
            }
        }
        acknowledged = next.store
    }

    /// Checks that each restore's safety backup holds all the keys that existed before it.
    private func checkSafetyBackups() {
        for (id, keys) in given.sorted(by: { $0.key < $1.key }) where !keys.isEmpty {
            let bytes = try? world.disk.read("\(world.root)/backup/safety/\(id).db")
            let store = bytes.map { SimulatedSnapshot(reading: $0).story.store } ?? [:]
            if let lost = keys.sorted().first(where: { store[$0] == nil }) {
                report(
                    Self.safety,
                    "key \(lost) is missing from the safety backup of restore \(id)"
                )
            }
        }
    }

    // MARK: - Final checks

    func checkEnd(_ replicas: [Replica], _ record: ClusterRecord) {
        for replica in replicas { check(replica.story, of: replica.data) }
        checkSafetyBackups()
        let planned = record.nextOrdinal - first + ordinals.forgotten
        let limit = planned + world.removedByOthers
        if learners > limit {
            report(
                Self.repetition,
                "\(learners) learners were added for \(planned) planned members"
            )
        }
    }

    /// Checks that a cluster awaiting a user's decision still has every acknowledged write.
    func checkLogs(_ record: ClusterRecord) {
        if let newest = newestLog(record) { check(newest.story, of: "the newest WAL") }
    }

    private func check(_ story: Replica.AppliedState, of whom: String) {
        let missing = acknowledged.filter { story.store[$0.key] != $0.value }.keys.sorted()
        guard let first = missing.first else { return }
        report(Self.end, "\(missing.count) writes such as \(first) are missing from \(whom)")
    }
}
