import ClusterModel
import Controller
import DiskIO
import Raft
import SeededRandom
import SimulationKit
import StorageDoubles

final class OperatorFaultInjector {
    private unowned let world: OperatorWorld
    private lazy var schedule = FaultSchedule(world.stage, rates) {
        [unowned self] fault, generator in
        let happens = inject(fault, &generator)
        if happens { world.note(.fault, fault.rawValue) }
        return happens
    }
    private let rates: FaultRates
    /// The spec's replica count, unless the spec is invalid or missing.
    private(set) var replicas: Int
    private var isPaused = false
    private var deletes = false
    private var isDown = false
    private(set) var settings: DeclaredSettings
    private(set) var restore: DeclaredRestore?
    private var restores = 0
    private let onCall: OnCallEngineer

    init(_ world: OperatorWorld, _ rates: FaultRates) {
        self.world = world
        self.rates = rates
        replicas = world.options.replicas
        settings = DeclaredSettings(world.options)
        onCall = OnCallEngineer(world)
    }

    func start() {
        schedule.start()
        if rates[.harmfulFlag] > 0 { onCall.stopMembersAsAdvised() }
        onCall.approveRecoveries { [unowned self] in declare() }
        guard world.options.hasLargeLearners else { return }
        onCall.raiseQuotaAsAdvised { [unowned self] in
            settings.hasLargeQuota = true
            declare()
        }
    }

    /// Heals all faults except destroyed data and hung processes.
    func stop() {
        schedule.stop()
        world.hiddenFolder = nil
        world.unreadableFolder = nil
        world.isFull = false
        world.lacksCertificates = false
        world.deaf = []
        world.cutOff = []
        world.lies = []
        world.lockout = nil
        world.strangePorts = []
        world.doomedSeeds = 0
        world.lostQuestions = 0
        world.lostAnswers = 0
        world.delays = 1_000...20_000
        for process in world.processes where process.parent == 0 { world.end(process, .signal(9)) }
        for process in world.processes where process.isOnHungDisk { world.healDisk(of: process) }
        world.run?.changesLeft = nil
        isPaused = false
        deletes = false
        if replicas == 0 { replicas = world.options.replicas }
        // A halted rollout resumes only after a spec change.
        if settings != DeclaredSettings(world.options) || world.record?.rollout?.halted != nil {
            settings.isNonsense = false
            settings.harmfulFlag = nil
            settings.isRefused = false
            settings.snapshotCount = 20_000
        }
        declare()
        world.startOperator()
        orderUp()
        world.removeAddedVoters()
        if rates[.lostStamp] > 0 { onCall.restoreMarkerFiles() }
    }

    /// Repeats the `up` command every minute, in case the operator was not running or had just
    /// received another command.
    private func orderUp() {
        if let file = restore?.file, !world.exists(file) {
            // The snapshot was deleted along with its cluster, which the operator reports.
            restore = nil
            declare()
        }
        if world.record?.desired != .up { world.order(.up) }
        world.stage.plan(in: 60_000_000) { [unowned self] in orderUp() }
    }

    /// Schedules `heal` after a random number of seconds.
    private func forWhile(
        _ seconds: ClosedRange<Int>,
        _ generator: inout Generator,
        _ heal: @escaping () -> Void
    ) -> Bool {
        world.stage.plan(in: generator.seconds(seconds)) { [unowned self] in
            if !schedule.isStopped { heal() }
        }
        return true
    }

    /// The processes that an operator started.
    private var members: [SimulatedProcess] {
        world.processes.filter { $0.parent > 0 }.sorted { $0.data < $1.data }
    }

    private func inject(_ fault: Fault, _ generator: inout Generator) -> Bool {
        let world = world
        switch fault {
        // Until a managed member has joined, only the record identifies an adopted cluster.
        case .lostFiles where !world.guests.isEmpty: return false
        case .operatorKill, .operatorCrash, .machinePowerLoss, .secondOperator, .lostFiles:
            return disturbOperator(fault, &generator)
        case .memberKill:
            guard let victim = generator.pickIfAny(members) else { return false }
            world.end(victim, .signal(9))
        case .memberStop:
            guard let victim = generator.pickIfAny(members), victim.replica != nil else {
                return false
            }
            if world.options.receivesSlowly {
                return world.sendSnapshot(to: victim, seconds: generator.within(1...400))
            }
            victim.isStopped = true
            if generator.chance(0.25) {
                victim.isOnHungDisk = true
                return forWhile(1...1200, &generator) { world.healDisk(of: victim) }
            }
            // Some stopped processes never resume.
            guard generator.chance(0.6) else { return true }
            return forWhile(1...120, &generator) { victim.isStopped = victim.isOnHungDisk }
        case .damage where world.options.damagesMany: return world.damageManyWALs(&generator)
        case .wipe, .damage, .rot: return destroy(fault, &generator)
        case .absentData: return world.absentData.inject(&generator)
        case .lostStamp: return loseMarkerFile(&generator)
        case .lostDatabase:
            // If several members lose their backend, the operator only reports it.
            guard let victim = generator.pickIfAny(members), victim.replica != nil,
                world.withoutDatabase.isEmpty
            else { return false }
            return (try? world.disk.remove(victim.data + SimulatedProcess.database)) != nil
        case .lostMount:
            world.hiddenFolder = world.membersFolder
            return forWhile(1...200, &generator) { world.hiddenFolder = nil }
        case .unreadable:
            let victim = generator.pickIfAny(members)
            if let victim, generator.chance(0.5) {
                world.end(victim, .code(74), "input/output error")
            }
            world.unreadableFolder =
                victim.map { "\(world.membersFolder)/\($0.name)" } ?? world.membersFolder
            return forWhile(1...200, &generator) { world.unreadableFolder = nil }
        case .fullVolume:
            world.isFull = true
            // Sometimes long enough that the operator must free space.
            let longest = generator.chance(0.1) ? 1200 : 60
            return forWhile(1...longest, &generator) { world.isFull = false }
        case .operatorCutOff:
            let all = world.processes.map(\.data).sorted()
            let victims = generator.chance(0.5) ? all : all.filter { _ in generator.chance(0.4) }
            world.deaf.formUnion(victims)
            return forWhile(1...400, &generator) { world.deaf = [] }
        case .memberCutOff:
            guard let victim = generator.pickIfAny(members) else { return false }
            world.cutOff.insert(victim.data)
            return forWhile(1...200, &generator) { world.cutOff = [] }
        case .wrongHealth:
            guard let victim = generator.pickIfAny(members) else { return false }
            world.lies.insert(victim.data)
            return forWhile(1...100, &generator) { world.lies = [] }
        case .lostAnswer:
            world.lostQuestions = generator.within(0...2)
            world.lostAnswers = generator.within(1...3)
        case .slowAnswer:
            world.delays = 1_000...generator.pick([1_000_000, 10_000_000])
            return forWhile(1...100, &generator) {
                world.delays = 1_000...world.options.slowest
            }
        case .clockJump:
            world.wallOffset += .seconds(generator.within(-7_200...7_200))
        case .ghost: return startStrayMember(&generator)
        case .strangerPort:
            guard let victim = generator.pickIfAny(members),
                let port = victim.peerURL.split(separator: ":").last.flatMap({ Int($0) })
            else { return false }
            world.end(victim, .signal(9))
            world.strangePorts.insert(port)
            return forWhile(1...120, &generator) { world.strangePorts = [] }
        case .newAddress:
            return world.changeAddress(&generator) { [unowned self] address in
                settings.address = address
                declare()
            }
        case .outsideRemoval: return removeByHand(&generator)
        case .outsideAddition: return addByHand(&generator)
        case .edit: return edit(&generator)
        case .settings:
            settings.change(&generator)
            declare()
        case .harmfulFlag: return setHarmfulFlag(&generator)
        case .lockout: return lockOut(&generator)
        case .tls: return changeTLS(&generator)
        case .order:
            isDown.toggle()
            world.order(isDown ? .down : .up)
        case .lostSeed: world.doomedSeeds = generator.within(1...2)
        case .replacement:
            let ids: [EtcdMemberID] = (world.record?.members ?? []).compactMap { $0.id }
            return generator.pickIfAny(ids).map(world.requestReplacement) ?? false
        case .swap: return swap(&generator)
        case .deletion: return delete(&generator)
        case .restore: return restore(&generator)
        case .corruptAlarm: return raiseCorrupt(&generator)
        case .longHistory:
            let sizes = [OperatorWorld.sizeWithLongHistory, OperatorWorld.sizeNearQuota]
            world.longHistory = sizes[world.stage.faultCounts[.longHistory] % 2]
            // It outlasts the other faults, because the warning takes ten minutes.
            world.stage.plan(in: generator.seconds(10...1800)) { [unowned world] in
                world.longHistory = nil
            }
        case .fullStore:
            // A store can only fill up after a write.
            guard let victim = generator.pickIfAny(members), let replica = victim.replica,
                world.alarms.isEmpty, let leader = world.leader(of: replica),
                world.propose(.put(key: "full\(world.stage.now)", value: "1"), to: leader)
            else { return false }
            world.sizes[victim.data] = 8 << 30
            world.isCompacted = false
            world.alarms = [Alarm(.noSpace, memberID: EtcdMemberID(replica.id))]
        default: return false
        }
        return true
    }

    private func disturbOperator(_ fault: Fault, _ generator: inout Generator) -> Bool {
        let world = world
        switch fault {
        case .operatorKill where world.stage.now.isMultiple(of: 7):
            let pause = generator.seconds(1...60)
            world.operatorExits { [unowned world] in
                world.stage.plan(in: pause) { [unowned world] in world.startOperator() }
            }
            return true
        case .operatorKill: world.operatorDies("by SIGKILL")
        case .operatorCrash:
            world.run?.changesLeft = generator.below(30)
            _ = forWhile(20...120, &generator) { world.startOperator() }
            return world.run != nil
        case .machinePowerLoss: world.losePower()
        case .secondOperator: return world.tryAnotherOperator()
        case .lostFiles:
            world.operatorDies("and its files are lost")
            let names = ["cluster.json", "cluster.json.previous", "status.json", "journal.jsonl"]
            for name in names where generator.chance(0.7) {
                try? world.disk.removeAll("\(world.root)/\(name)")
            }
            if world.hasNoRecord { world.checker.forgetsOrders() }
        default: return false
        }
        return forWhile(1...60, &generator) { world.startOperator() }
    }

    /// Destroys one member's data, but never more than the operator can repair.
    private func destroy(_ fault: Fault, _ generator: inout Generator) -> Bool {
        guard let victim = generator.pickIfAny(members), victim.replica != nil,
            world.record?.activity.hasBootstrapped == true, world.isAsRecorded
        else { return false }
        // The operator cannot notice the loss of a WAL it never saw: a learner may just retry.
        guard world.record?.member(victim.name)?.hasLog == true else { return false }
        let intact = world.intactStayingVoters
        // Keep one intact voter, and keep the voters with matching data a majority.
        let rotten = world.rottenCount
        let voters = world.record?.members.count(where: \.isVoter) ?? 0
        guard intact > 1, fault == .rot ? (intact - rotten - 1) * 2 > voters : rotten == 0 else {
            return false
        }
        // The operator does not recover without known unmanaged voters, which may have newer data.
        let visitors = world.visitors.count
        let known = Set((world.record?.unmanagedVoters ?? []).map(\.id))
        guard
            world.visitors.allSatisfy({
                $0.data == nil || known.contains(EtcdMemberID($0.id))
            }),
            world.startedVisitors == 0
                || (intact - 1 + world.startedVisitors) * 2 > voters + visitors
        else { return false }
        let folder = Replica.folder(victim.data)
        if fault != .rot { world.end(victim, .signal(9)) }
        do {
            switch fault {
            case .wipe:
                let member = String(victim.data.dropLast("/data".count))
                let place = generator.pick([
                    (victim.data, in: member), (member, in: world.membersFolder),
                    (folder, in: victim.data + "/member"),
                ])
                try world.disk.removeAll(place.0)
                // Make the wipe survive a power loss.
                try world.disk.syncDirectory(place.in)
            case .damage:
                guard let name = try world.disk.list(folder).first(where: { $0.hasSuffix(".wal") })
                else { return false }
                let byte = Int64(generator.within(80...160))
                try world.disk.rot("\(folder)/\(name)", at: byte, bit: 3)
            default:
                try world.disk.replace(victim.data + "/member/rot", with: [])
                victim.replica?.isRotten = true
            }
        } catch {
            return false
        }
        return true
    }

    /// Deletes one of the marker files that identify the owner of a disk or data directory.
    private func loseMarkerFile(_ generator: inout Generator) -> Bool {
        let folders = world.memberFolders
        guard !folders.isEmpty, world.record?.activity.hasBootstrapped == true else { return false }
        let folder = generator.pick(folders)
        do throws(DiskError) {
            switch generator.below(3) {
            case 0: try world.disk.remove(world.membersFolder + "/.sentinel")
            case 1:
                let path = folder + "/identity.json"
                try world.disk.replace(
                    path + OnCallEngineer.copySuffix,
                    with: try world.disk.read(path)
                )
                try world.disk.remove(path)
            default: try world.disk.remove(folder + "/record.json")
            }
        } catch {
            return false
        }
        return true
    }

    /// Raises a CORRUPT alarm for an arbitrary ID: a diverged leader blames correct members, and
    /// some etcd versions report ID 0.
    private func raiseCorrupt(_ generator: inout Generator) -> Bool {
        guard let leader = world.confirmedLeader,
            !world.alarms.contains(where: { $0.kind == .corrupt })
        else { return false }
        if generator.chance(0.3) { _ = destroy(.rot, &generator) }
        let id = generator.pick([0] + leader.roster.voters.map(\.id))
        world.alarms.append(Alarm(.corrupt, memberID: EtcdMemberID(id)))
        world.checker.raisesCorrupt()
        return true
    }

    /// Starts a stray process on a trashed or idle data directory, possibly hidden from the process
    /// table.
    private func startStrayMember(_ generator: inout Generator) -> Bool {
        let isHidden = generator.chance(0.5)
        let folder = generator.chance(0.5) ? world.trash : world.membersFolder
        let names = ((try? world.disk.list(folder)) ?? []).filter {
            "\(folder)/\($0)" != world.trash
        }
        if names.isEmpty { return false }
        return startStrayMember("\(folder)/\(generator.pick(names))", isHidden: isHidden)
    }

    private func startStrayMember(_ place: String, isHidden: Bool) -> Bool {
        // Named `world-3`, or `<when>-world-3` in the trash.
        let ordinal = place.split(separator: "-").last.map(String.init) ?? ""
        let data = place + "/data"
        guard let arguments = world.launches["world-\(ordinal)"],
            !world.processes.contains(where: { $0.data == data }),
            world.exists(Replica.folder(data))
        else { return false }
        world.spawn(data, arguments, parent: 0, isHidden: isHidden)
        return true
    }

    /// Swaps two members' directories, like a user who mixes up copied disks.
    private func swap(_ generator: inout Generator) -> Bool {
        let all = members
        guard all.count > 1, world.record?.activity.hasBootstrapped == true else { return false }
        let first = generator.below(all.count)
        let second = (first + 1 + generator.below(all.count - 1)) % all.count
        // Swap the whole member directories, or only their data directories.
        let isWhole = generator.chance(0.7)
        let places = [all[first], all[second]].map { process in
            isWhole ? String(process.data.dropLast("/data".count)) : process.data
        }
        // A member that has just started may have no data directory yet.
        guard places.allSatisfy(world.exists) else { return false }
        for process in [all[first], all[second]] { world.end(process, .signal(9)) }
        do {
            let between = world.membersFolder + "/between"
            let ways = [(places[0], between), (places[1], places[0]), (between, places[1])]
            for (from, to) in ways {
                try world.disk.rename(from, to: to)
                try world.disk.syncDirectory(Path.parent(of: from))
            }
        } catch {
            return false
        }
        // Sometimes the user starts a member on the copy.
        if isWhole, generator.chance(0.3) {
            _ = startStrayMember(places[0], isHidden: generator.chance(0.5))
        }
        return true
    }

    /// Simulates a user running `etcdctl member remove`.
    private func removeByHand(_ generator: inout Generator) -> Bool {
        // A user does not remove the member named as the endpoint of a pending adoption.
        if !world.guests.isEmpty, world.record == nil { return false }
        // With two voters, the remaining one may lose power before it persists the removal's commit
        // index, which the operator cannot repair.
        guard let leader = world.confirmedLeader, leader.roster.voters.count > 2,
            world.rottenCount == 0
        else { return false }
        let others = leader.roster.voters.filter { $0.id != leader.id }
        let victim = generator.pick(others)
        // Removing the last managed member would leave the operator no member to query.
        let own = leader.roster.voters.filter { voter in
            !world.visitors.contains { $0.id == voter.id }
        }
        if own.map(\.id) == [victim.id] { return false }
        guard others.allSatisfy({ world.answers($0, to: leader) }),
            (try? world.mayReconfigure(leader)) != nil
        else { return false }
        world.removedByOthers += 1
        world.removedByHand.insert(victim.id)
        return world.propose(.remove(victim.id), to: leader)
    }

    /// Simulates a user running `etcdctl member add`, which requires all voters to be healthy.
    private func addByHand(_ generator: inout Generator) -> Bool {
        guard let leader = world.confirmedLeader, world.guests.isEmpty, world.visitors.count < 2,
            world.record?.activity.hasBootstrapped == true,
            world.record?.activity.isAdopting == false,
            leader.roster.voters.allSatisfy({ !$0.name.isEmpty && world.answers($0, to: leader) }),
            (try? world.mayReconfigure(leader)) != nil
        else { return false }
        let id = generator.next() | 1
        let url = world.nextVisitorURL
        let isStarted = generator.chance(0.6)
        guard world.propose(.add(id, url: url, isLearner: false), to: leader) else { return false }
        world.recordAddedVoter(id, at: url, isStarted: isStarted)
        return true
    }

    private func edit(_ generator: inout Generator) -> Bool {
        switch generator.below(10) {
        case 0: world.declare(nil)
        case 1: world.declare(world.options.spec(replicas: replicas) + "\n  nonsense: [")
        case 2, 3:
            isPaused.toggle()
            declare()
        case 4:
            deletes.toggle()
            declare()
        case 5:
            replicas = 0
            declare()
        default:
            replicas = generator.pick([1, 2, 3, 3, 3, 4, 5])
            declare()
        }
        return true
    }

    private func setHarmfulFlag(_ generator: inout Generator) -> Bool {
        guard settings.harmfulFlag == nil else { return false }
        settings.harmfulFlag = generator.pick(HarmfulFlag.allCases)
        declare()
        if settings.harmfulFlag?.needsAuthentication == true, world.options.guests == 0 {
            _ = forWhile(20...150, &generator) { [unowned self] in
                settings.hasAuth = true
                declare()
            }
        }
        return forWhile(5...400, &generator) { [unowned self] in
            settings.harmfulFlag = nil
            declare()
        }
    }

    private func lockOut(_ generator: inout Generator) -> Bool {
        guard world.lockout == nil else { return false }
        world.lockout = Lockout()
        if generator.chance(0.7) {
            settings.snapshotCount += 1
            declare()
        }
        return forWhile(1...300, &generator) { [unowned world] in world.lockout = nil }
    }

    private func changeTLS(_ generator: inout Generator) -> Bool {
        let world = world
        switch generator.below(6) {
        case 0: return !settings.isNonsense && world.rotateCAs()
        case 1:
            world.lacksCertificates = true
            return forWhile(1...200, &generator) { world.lacksCertificates = false }
        default:
            settings.tls = generator.pick(DeclaredSettings.TLS.allCases)
            settings.omitsMode = false
            declare()
            return true
        }
    }

    private func declare() {
        // Without `adopt`, a deleted cluster would come back as a new one, with TLS.
        if settings.tls == .off, world.guests.isEmpty { settings.omitsMode = false }
        world.declare(
            world.options.spec(
                replicas: replicas,
                isPaused: isPaused,
                deletes: deletes,
                adopts: !world.guests.isEmpty,
                settings: settings,
                restore: restore,
                consent: onCall.consent
            )
        )
    }

    /// Adds a restore request to the spec, or withdraws it.
    private func restore(_ generator: inout Generator) -> Bool {
        if restore != nil, generator.chance(0.2) {
            restore = nil
            declare()
            return true
        }
        let kept = world.root + "/backup/safety"
        let files = ((try? world.disk.list(kept)) ?? []).filter { $0.hasSuffix(".db") }.sorted()
        let isUndone = generator.chance(0.3)
        restores += 1
        let file: String
        if isUndone, let last = files.last {
            file = "\(kept)/\(last)"
        } else {
            guard let snapshot = earlierSnapshot(&generator) else { return false }
            file = "/backups/\(restores).db"
            do {
                try world.disk.createDirectory("/backups")
                try world.disk.replace(file, with: snapshot.bytes)
                try world.disk.syncDirectory("/backups")
            } catch {
                return false
            }
        }
        let declared = DeclaredRestore(id: "r\(restores)", file: file)
        world.checker.wants(declared)
        restore = declared
        declare()
        return true
    }

    /// A snapshot of an earlier state, or of another cluster if this one is not yet bootstrapped.
    private func earlierSnapshot(_ generator: inout Generator) -> SimulatedSnapshot? {
        if let leader = world.confirmedLeader, leader.applied > 0 {
            let end = generator.within(1...leader.applied)
            return SimulatedSnapshot(leader.log[..<end].map { Command($0.data) })
        }
        guard world.record == nil, world.guests.isEmpty else { return nil }
        return SimulatedSnapshot([.put(key: "other\(restores)", value: "1")])
    }

    private func delete(_ generator: inout Generator) -> Bool {
        world.declare(nil)
        let pause = generator.within(100...20_000) * 1_000
        world.stage.plan(in: pause) { [unowned self] in
            if !schedule.isStopped { world.order(.delete) }
        }
        return forWhile(30...400, &generator) { [unowned self] in declare() }
    }
}
