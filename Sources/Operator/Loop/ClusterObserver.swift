import ClusterAPI
import Planning
import Storage

/// All reads of one pass: files, processes, and the members themselves, these in parallel and with
/// a bound on how long they may take.
package struct ClusterObserver: Sendable {
    let directory: ClusterDirectory
    let runtime: any Runtime
    let members: any Members
    let fleet: Fleet
    /// Nil where nobody keeps one.
    let ballast: Ballast?
    let clocks: Clocks
    /// What is remembered of each member between passes, by name.
    private var memories: [String: MemberMemory] = [:]
    private var memory = ClusterMemory()
    /// What could not be removed from the trash, and when: others are tried before it is again.
    private var stuckTrash: [String: Duration] = [:]

    package init(
        directory: ClusterDirectory,
        runtime: any Runtime,
        members: any Members,
        fleet: Fleet,
        ballast: Ballast? = nil,
        clocks: Clocks = .machine
    ) {
        self.directory = directory
        self.runtime = runtime
        self.members = members
        self.fleet = fleet
        self.ballast = ballast
        self.clocks = clocks
    }

    /// What members say when their log took over a second to be on disk: etcd and `etcd-member`,
    /// and etcd before 3.5.
    private static let slowSyncs = ["slow fdatasync", "sync duration of"]

    /// An exit that this pass was the first to see.
    struct Exit: Hashable {
        let member: String
        let cause: ExitCause
        /// It was asked to end, or has no place in its cluster any more.
        let isExpected: Bool
    }

    /// What one look gave.
    struct Sight {
        var observation: Observation
        var exits: [Exit]
        /// The members were not asked: what they said a moment before stands in.
        var isRecalled = false
        /// By how much the machine's clock was set, forward or back; nil when it was not.
        var clockStep: Duration?
    }

    /// - Parameter mayRecall: When a process has ended, do not wait for what the others say about
    ///   that: they may be busy electing a leader.
    mutating func observe(
        _ declared: EtcdCluster,
        missing: SpecMissing?,
        record: RecordState,
        mayRecall: Bool
    ) async -> Sight {
        let now = Instant(monotonic: clocks.monotonicNow(), wall: clocks.wallNow())
        let clockStep = memory.clockStep(at: now)
        var seen = Observation(name: declared.name, spec: declared.spec, now: now)
        seen.generation = declared.metadata.generation
        seen.record = record
        seen.missing = missing
        do throws(OperatorError) {
            // A start looks again for itself.
            try runtime.adopt(ifOlderThan: .seconds(1))
        } catch {
            seen.processesUnknown = error.description
        }
        guard case .read(let record) = record else {
            findLeftovers(&seen)
            return Sight(observation: seen, exits: [], clockStep: clockStep)
        }
        // Where it cannot be made the members' state says what is missing.
        if record.phase != .planned { try? directory.renewSentinel(record) }
        seen.space = space()
        seen.disks = disks(record)
        seen.backups = directory.observedBackups(declared.spec.backup)
        seen.prepared = directory.preparedRestore()
        let exits = record.members.flatMap { takeExits($0) }
        if memories.isEmpty { recallRestarts() }
        for member in record.members {
            memories[member.name, default: MemberMemory()].note(member.next ?? member.launch)
        }
        for member in record.members { seen.members.append(look(at: member, in: record)) }
        seen.strays = strays(record)
        if mayRecall, !exits.isEmpty, memory.isFresh(at: now.monotonic) {
            recall(&seen, record)
            return Sight(observation: seen, exits: exits, isRecalled: true, clockStep: clockStep)
        }
        await probe(&seen, record)
        // The probes took time; what they say is of now.
        seen.now.monotonic = clocks.monotonicNow()
        remember(&seen, record, since: now.monotonic)
        return Sight(observation: seen, exits: exits, clockStep: clockStep)
    }

    /// Goes on counting where the operator before this one has ended.
    private mutating func recallRestarts() {
        // A status that cannot be read is only a loss of history.
        for member in (try? directory.status())?.members ?? [] {
            memories[member.name, default: MemberMemory()].restarts = member.restarts
        }
    }

    /// The members as they were at the last look, but for those that have ended since.
    private func recall(_ seen: inout Observation, _ record: ClusterRecord) {
        for index in seen.members.indices {
            guard let known = memories[seen.members[index].name] else { continue }
            if seen.members[index].isRunning { seen.members[index].probe = known.probe }
            known.tell(&seen.members[index])
        }
        memory.recall(&seen)
        memory.tell(&seen)
        seen.fleet = fleet.observe(seen, record)
    }

    /// What is known only because it was there all the time.
    ///
    /// - Parameter since: When the look began, on the monotonic clock.
    private mutating func remember(
        _ seen: inout Observation,
        _ record: ClusterRecord,
        since: Duration
    ) {
        let isUp = record.desired == .up && seen.spec.replicas > 0
        let wasAway = memory.wasAway(until: seen.now.monotonic, isUp: isUp)
        for index in seen.members.indices {
            let name = seen.members[index].name
            var known = memories[name] ?? MemberMemory()
            let slow = known.log.count(
                ClusterObserver.slowSyncs,
                in: directory.member(name).log,
                on: directory.disk
            )
            known.noteSlowSyncs(slow, at: seen.now.monotonic)
            if wasAway { known.startAnew(at: seen.now.monotonic) }
            known.take(seen.members[index], at: seen.now.monotonic)
            memories[name] = known
            known.tell(&seen.members[index])
        }
        memories = memories.filter { record.member($0.key) != nil }
        memory.take(seen, record, since: since)
        memory.tell(&seen)
        seen.fleet = fleet.observe(seen, record)
    }

    /// What is free where the state directory is, and its `members/`, which may be a disk of its
    /// own: the lesser of both; nil when nobody can tell. The trash is looked at only when that
    /// matters.
    private func space() -> DiskSpace? {
        let members = directory.path + "/members"
        guard var free = try? directory.disk.freeSpace(directory.path) else { return nil }
        // A ballast that cannot be made or removed now is tried again in the next pass.
        free = (try? ballast?.adjust(to: free)) ?? free
        let own = DiskSpace(free: (try? directory.disk.freeSpace(members)) ?? free)
        var space = DiskSpace(free: min(free, own.free))
        if own.isShort { space.trash = trash(onDiskOf: members) }
        return space
    }

    /// The same of other disks that members store on, or are to. One that is not there is told by
    /// what its members' directories are.
    private func disks(_ record: ClusterRecord) -> [DiskSpace] {
        let disk = directory.disk
        let home = try? disk.status(directory.path)?.device
        let folders = record.members.compactMap(\.disk) + record.accepted.spec.storage.paths
        return Set(folders).sorted().compactMap { folder in
            guard let device = try? disk.status(folder)?.device, device != home,
                let free = try? disk.freeSpace(folder)
            else { return nil }
            let members = record.members.filter { $0.disk == folder }.map(\.name)
            var space = DiskSpace(free: free, folder: folder, members: members)
            if space.isShort { space.trash = trash(onDiskOf: folder) }
            return space
        }
    }

    private func trash(onDiskOf folder: String) -> [DiskSpace.Trash] {
        let found = (try? directory.trash(onDiskOf: folder)) ?? []
        let now = clocks.monotonicNow()
        return found.filter { trash in
            stuckTrash[trash.path].map { now - $0 >= .seconds(600) } ?? true
        }
    }

    /// A directory in the trash could not be removed.
    mutating func passOver(trash path: String) {
        stuckTrash[path] = clocks.monotonicNow()
    }

    /// The leadership is about to be moved, and the leader that follows is no surprise.
    mutating func noteHandover() {
        memory.leaders.move(at: clocks.monotonicNow())
    }

    /// Alarms are about to be taken back.
    mutating func noteDisarming() {
        memory.forgetAlarms()
    }

    /// A step has changed something that members were asked about.
    mutating func outdate() {
        memory.outdate()
    }

    /// A member that hung was told to end.
    mutating func noteRestart(_ member: String) {
        memories[member, default: MemberMemory()].noteRestart()
    }

    /// That it did not serve is no fault of its own.
    mutating func excuse(_ member: String) {
        let now = clocks.monotonicNow()
        memories[member]?.startAnew(at: now)
    }

    mutating func countRestart(_ member: String) {
        memories[member, default: MemberMemory()].restarts += 1
    }

    /// What came of a step that changes nothing on disk.
    mutating func note(_ finding: Executor.Finding) {
        memory.note(finding, at: clocks.monotonicNow())
    }

    /// A start that the system refused counts as a run that failed at once.
    ///
    /// - Parameter isFirst: The member had never been launched before, so that nothing of it can
    ///   have run.
    mutating func countFailure(_ member: String, _ cause: ExitCause, isFirst: Bool) {
        let exit = ExitHistory.Exit(cause: cause, at: clocks.monotonicNow(), witnessed: isFirst)
        memories[member, default: MemberMemory()].exits.record(exit, served: false, ranFor: .zero)
    }

    /// Ends all connections.
    func close() async {
        fleet.forget(directory.name)
        await members.close()
    }

    private mutating func look(at member: ClusterRecord.Member, in record: ClusterRecord)
        -> MemberObservation
    {
        if member.adopted != nil {
            return MemberObservation(name: member.name, directory: .intact, process: .adopted)
        }
        let files = directory.member(member.name)
        if let damage = memories[member.name]?.untoldDamage { keep(damage, of: member.name) }
        var process = runtime.process(using: files.data)
        if process == .none {
            do throws(OperatorError) {
                // On a disk of its own that is read-only by now, or dead, nothing can be locked:
                // the member says so itself when it is started.
                try files.claimToMove()?.release()
            } catch {
                process = .foreign(error.description)
            }
        }
        let isRunning = if case .running = process { true } else { false }
        var found = MemberObservation(
            name: member.name,
            directory: files.state(in: record),
            process: process,
            probe: Probe(isRunning ? .unknown : .exited)
        )
        found.lacksDatabase = isRunning && found.directory == .intact && files.lacksDatabase
        found.isStopping = runtime.isStopping(files.data)
        found.killedAt = runtime.killedAt(files.data)
        // What vanishes meanwhile is looked at again the next time.
        if isRunning, !member.isVoter { found.received = try? directory.disk.size(of: files.data) }
        if found.directory == .intact, let damage = memories[member.name]?.untoldDamage {
            found.directory = .damaged(damage)
        }
        return found
    }

    /// Writes down that a member found its data corrupt, so that no later operator starts it on
    /// them. Where that fails it is remembered, and tried again.
    private mutating func keep(_ damage: String, of member: String) {
        do throws(OperatorError) {
            try directory.member(member).mark(damage: damage)
            memories[member]?.untoldDamage = nil
        } catch {
            memories[member, default: MemberMemory()].untoldDamage = damage
        }
    }

    private mutating func takeExits(_ member: ClusterRecord.Member) -> [Exit] {
        let files = directory.member(member.name)
        return runtime.takeEnded(files.data).map { ended in
            let log = MemberLog(path: files.log, disk: directory.disk)
            let cause =
                ended.wasAsked
                ? .stopped
                : ExitCause(ended.status, log: log.tail(), data: files.data, on: directory.disk)
            memories[member.name, default: MemberMemory()].exit(ended, cause)
            if cause.saysDataIsLost { keep("\(cause)", of: member.name) }
            let isExpected = cause == .stopped || member.departure != nil
            return Exit(member: member.name, cause: cause, isExpected: isExpected)
        }
    }

    /// Asks every running member at once. What the first witness says of the members counts, and
    /// what any of them says of alarms.
    private func probe(_ seen: inout Observation, _ record: ClusterRecord) async {
        let running = record.members.indices.filter { seen.members[$0].isRunning }
        async let greetings = greetStrangers(record)
        let answers = await members.look(at: running.map { record.members[$0].clientURL })
        for (id, url, probe) in await greetings {
            (seen.strangerURLs[id], seen.strangerProbes[id]) = (url, probe)
        }
        var looks: [String: MemberLook] = [:]
        for (index, look) in zip(running, answers) {
            seen.members[index].probe = look.probe
            looks[record.members[index].name] = look
        }
        let heard = seen.witnesses(record).compactMap { looks[$0.name] }
        seen.memberList = heard.lazy.compactMap(\.list).first
        if seen.memberList == nil {
            // Who has come furthest knows most.
            let leaderless = looks.values.filter { $0.leaderlessList != nil }
            seen.leaderlessList =
                leaderless.max {
                    ($0.probe.appliedIndex ?? 0, $0.probe.memberID ?? "")
                        < ($1.probe.appliedIndex ?? 0, $1.probe.memberID ?? "")
                }?.leaderlessList
        }
        for alarm in heard.flatMap(\.alarms) where !seen.alarms.contains(alarm) {
            seen.alarms.append(alarm)
        }
    }

    /// What somebody else's voters say of themselves, if it is they who answer.
    ///
    /// Each may have announced several URLs, of which some mean another machine seen from here.
    private func greetStrangers(
        _ record: ClusterRecord
    ) async -> [(id: String, url: String, probe: Probe)] {
        let places = record.startedStrangers.flatMap { stranger in
            stranger.clientURLs.map { (id: stranger.id, url: $0) }
        }
        let probes = await members.greet(places.map(\.url))
        return zip(places, probes).compactMap { place, probe in
            guard probe.memberID == place.id, probe.clusterID == record.clusterID else {
                return nil
            }
            return (place.id, place.url, probe)
        }
    }

    private func strays(_ record: ClusterRecord) -> [String] {
        // It makes members that the record does not have yet, and puts away those that it has.
        if record.recovery != nil { return [] }
        let members = record.members.map { directory.member($0.name).data }
        let used = runtime.users(below: "\(directory.path)/members")
        return used.filter { !members.contains($0) }.map { data in
            switch runtime.process(using: data) {
            case .running(let id, _): "process \(id) is using \(data)"
            case .foreign(let why): "\(data) (\(why))"
            case .none, .adopted: data
            }
        }
    }

    /// What exists of a cluster without a record: anything of it forbids a new one.
    private func findLeftovers(_ seen: inout Observation) {
        do throws(OperatorError) {
            let members = try directory.memberNames()
            seen.leftovers = members.map { "\(directory.path)/members/\($0) exists" }
            seen.leftovers += try directory.traces()
            if try !directory.trashNames().isEmpty {
                seen.leftovers.append("\(directory.trash) is not empty")
            }
            for data in runtime.users(below: directory.path) {
                seen.leftovers.append("a process is using \(data)")
            }
            seen.rebuilt = try rebuiltRecord(members)
            // What we started shall run, whatever an old copy says; others may start anything.
            let isRunning = members.contains { name in
                if case .running = runtime.process(using: directory.member(name).data) {
                    true
                } else {
                    false
                }
            }
            if isRunning { seen.rebuilt?.want(.up) }
        } catch {
            seen.leftovers.append("\(directory.path) cannot be read (\(error))")
        }
    }

    /// The record as the members' directories tell it, if they all tell the same. Every member
    /// counts as launched in it, which forbids more and never less.
    private func rebuiltRecord(_ members: [String]) throws(OperatorError) -> ClusterRecord? {
        var copies: [ClusterRecord] = []
        var stamped: [String] = []
        var uids: Set<String> = []
        for name in members {
            let files = directory.member(name)
            let (identity, copy) = (try files.identity(), try files.recordCopy())
            // Data that nobody knows the owner of may be anybody's; where there is none nothing is
            // contradicted.
            if identity == nil || copy == nil, try files.hasData() { return nil }
            uids.formUnion([identity?.uid, copy?.uid].compactMap { $0 })
            if let copy { copies.append(copy) }
            stamped.append(identity?.member ?? name)
        }
        guard
            // Members come and go: the copy that knows most of that is the one.
            var record = copies.max(by: { $0.seniority < $1.seniority }),
            uids == [record.uid],
            record.flaw == nil, record.cluster == directory.name
        else { return nil }
        // Directories may be mixed up; `putBack` sees to that once there is a record. Where it had
        // begun to, and two say that they are the same member's, their logs tell them apart.
        let logged = try zip(members, stamped).map { name, owner throws(OperatorError) in
            try directory.member(name).owner(in: record) ?? owner
        }
        let isClear = [stamped, logged].contains { owners in
            Set(owners).count == owners.count && owners.allSatisfy(record.accountsFor)
        }
        guard isClear else { return nil }
        // A copy is renewed when an order is given and may have missed that; running by mistake is
        // worse than standing still, and nothing is deleted on the word of a copy.
        record.want(copies.allSatisfy { $0.desired == .up } ? .up : .down)
        // It may also have missed who came and went since.
        record.passOver(try directory.trashNames().compactMap(ClusterDirectory.member(inTrash:)))
        return record
    }
}

extension ClusterRecord {
    /// Grows with everything that becomes of a cluster.
    fileprivate var seniority: (Int, Int, Int, Int, Int64) {
        (
            incarnation, nextOrdinal, departed.count, members.count { $0.launch != nil },
            accepted.metadata.generation
        )
    }

    /// The directory of this name has its place: a member's, or one that a recovery makes or puts
    /// aside.
    fileprivate func accountsFor(_ name: String) -> Bool {
        if member(name) != nil || recovery?.retiring.contains(name) == true { return true }
        return recovery?.source.flatMap(seed)?.member.name == name
    }
}
