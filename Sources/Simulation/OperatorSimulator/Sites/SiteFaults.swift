import Backup
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import SeededRandom
import SimulationKit
import StorageDoubles

/// The faults and user edits of a `SiteWorld`. Each returns false if it does not apply now.
extension SiteWorld {
    static let userNames = ["ann", "bob", "cat"]

    func inject(_ fault: Fault, _ generator: inout Generator) -> Bool {
        let site = generator.pick(living)
        let machine = site.machine
        guard allows(fault) else { return false }
        switch fault {
        case .operatorKill: machine.operatorDies("by SIGKILL")
        case .operatorCrash: machine.run?.changesLeft = generator.below(20)
        case .machinePowerLoss: machine.losePower()
        case .memberKill:
            guard let victim = generator.pickIfAny(machine.processes) else { return false }
            machine.end(victim, .signal(9))
        case .lostAnswer: machine.lostAnswers += 1
        case .wipe: return primary.loseData(ofAll: false, &generator)
        case .totalLoss: return primary.loseData(ofAll: true, &generator)
        case .storeOutage:
            let bucket = generator.pick(primary.buckets)
            bucket.downUntil = max(
                bucket.downUntil,
                stage.now + generator.seconds(5...200)
            )
            machine.note(.fault, "\(bucket.path) is down until \(bucket.downUntil / 1_000_000)s")
        case .failover, .splitBrain, .recreation: return failOver(fault, &generator)
        case .lostSeed: machine.doomedSeeds = 1
        case .earlyLoss: site.isDoomed = true
        case .lostSegment: return primary.loseSegment(&generator)
        case .userDrift: return primary.changeUserByHand(&generator)
        case .brokenUser: return primary.breakUserFile(&generator)
        case .credentialsOutage:
            let end = stage.now + generator.seconds(5...200)
            site.credentialsFailUntil = max(site.credentialsFailUntil, end)
            machine.note(.fault, "no credentials can be saved until \(end / 1_000_000)s")
        case .clockJump: site.stepClock(by: Self.drawStep(from: machine.wallOffset, &generator))
        case .clockSkew:
            let bucket = generator.pick(site.buckets)
            bucket.wallOffset += Self.drawStep(from: bucket.wallOffset, &generator)
            machine.note(.fault, "the clock of \(bucket.path) is off by \(bucket.wallOffset)")
        case .revert: return (site.isStandby ? site : primary).planRevert(&generator)
        case .oldPrimary: return reviveOldPrimary(&generator)
        case .storeChange: return rival == nil && primary.changeStore()
        case .switchover, .hibernation: return planStop(fault, &generator)
        default: return primary.edit(fault, &generator)
        }
        return true
    }

    /// While no primary should be running, only infrastructure faults are allowed.
    private func allows(_ fault: Fault) -> Bool {
        let always: [Fault] = [.operatorKill, .operatorCrash, .storeOutage, .clockJump, .clockSkew]
        guard let hibernation else { return !primary.isDestroyed || always.contains(fault) }
        let others: [Fault] = [.machinePowerLoss, .memberKill, .lostAnswer]
        return !hibernation.isUndisturbed && (always + others).contains(fault)
    }

    /// A step of up to two minutes, or to anywhere within four hours of the true time.
    private static func drawStep(from offset: Duration, _ generator: inout Generator) -> Duration {
        if generator.chance(0.3) { return .seconds(generator.within(-120...120)) }
        return Duration.seconds(generator.within(-14_400...14_400)) - offset
    }

    /// The standby, if it has data and the run has room for another site.
    var promotable: Site? {
        guard let standby, standby.machine.status?.standby?.revision != nil, rival == nil,
            standby.source === primary, sites.count < (options.hasSecondStandby ? 6 : 5)
        else { return nil }
        return standby
    }

    private func reviveOldPrimary(_ generator: inout Generator) -> Bool {
        guard rival == nil, let old = primary.source, old.isDestroyed, !old.isRival else {
            return false
        }
        old.revive()
        if generator.chance(0.6) { _ = old.loseData(ofAll: true, &generator) }
        retire(old, in: generator.seconds(40...300), &generator)
        return true
    }

    /// Simulates a user deleting a competing cluster, or just powering its machine off.
    func retire(_ rival: Site, in delay: Int, _ generator: inout Generator) {
        let isDeleted = generator.chance(0.6)
        stage.plan(in: delay) {
            guard isDeleted else { return rival.destroy() }
            rival.deletionAskedAt = rival.stage.now
            rival.machine.declare(nil)
        }
    }

    private func failOver(_ fault: Fault, _ generator: inout Generator) -> Bool {
        guard let standby = promotable else { return false }
        let old = primary
        let crash = generator.chance(0.5) ? generator.below(30) : nil
        let outage = generator.chance(0.2) ? generator.below(8_000_000) : nil
        let promote = { standby.promote(crashingAfter: crash, losingPowerIn: outage) }
        let delay = generator.seconds(20...200)
        switch fault {
        case .splitBrain:
            // If the standby is the rival, it is a drill that is thrown away.
            // A concurrent take-over would be a second decision, unordered with this one.
            guard old.successor == nil, old.actsAt == nil else { return false }
            let rival = generator.pick([old, standby])
            rival.machine.note(.fault, "it becomes a rival")
            rival.isRival = true
            if rival === standby { stage.count(.drillPromoted) }
            promote()
            retire(rival, in: delay, &generator)
        case .recreation:
            old.destroy()
            var spec = old.spec
            (spec.follows, spec.restore, spec.users, spec.startsEmpty) = (nil, nil, [:], true)
            spec.statesPlaintext = !options.usesDefaultTLS
            let rival = addSite(spec)
            rival.isRival = true
            stage.plan(in: delay) {
                rival.destroy()
                promote()
            }
        default:
            old.destroy()
            promote()
        }
        return true
    }
}

extension Site {
    /// The running cluster's backups in its primary store.
    var backups: [Backup] {
        timeline.map { buckets[0].backups(of: $0.clusterID, asOf: stage.now) } ?? []
    }

    func promote(crashingAfter changes: Int?, losingPowerIn delay: Int?) {
        // The source's restore counts as run if the standby has read a backup that says so.
        if let source, let request = source.spec.restore,
            let synced = machine.status?.standby?.synced,
            let timeline = source.timeline,
            machine.status?.standby?.timeline == timeline.timelineName
        {
            let known = source.buckets[0].backups(
                of: timeline.clusterID,
                asOf: trueTime(of: synced)
            )
            if known.contains(where: { $0.restores?.contains(request.id) == true }) {
                spentRestore = request
            }
        }
        machine.note(.fault, "it is promoted")
        foundedAt = stage.now
        spec.promotes = true
        machine.run?.changesLeft = changes
        guard let delay else { return }
        stage.plan(in: delay) { [self] in if !isDestroyed { machine.losePower() } }
    }

    /// Wipes all data before or just after the new timeline's first backup. Skipped if a store has
    /// lost a segment, or a standby was promoted with the data of a source that it no longer
    /// followed. The operator then leaves the decision to a user.
    func loseDataSoon() {
        isDoomed = false
        let stores = buckets + (spec.follows ?? []).map(world.bucket)
        guard !stores.contains(where: { $0.lostSegmentAt != nil }) else { return }
        // Usually delay backups until then, as a large database would.
        let delay = stage.generator.within(0...40_000_000)
        if stage.generator.chance(0.7) { delaysBackupsUntil = stage.now + delay + 1_000_000 }
        stage.plan(in: delay) { [self] in
            guard !isDestroyed, canDecryptAll, let record = machine.record else { return }
            let donor = record.origin?.parent.flatMap { world.owner(of: "\($0.timeline)") }
            if donor == nil || donor === self || donor === source { wipe(record.members) }
        }
    }

    /// Whether the spec still has its encryption key, without which earlier backups are unusable.
    private var canDecryptAll: Bool { spec.isEncrypted == world.options.isEncrypted }

    /// The first edit of the manual's "Change stores". `followAdvice` makes the second.
    fileprivate func changeStore() -> Bool {
        guard formerStore == nil, successor == nil, isAtRest, isTrue(.backupHealthy),
            !backups.isEmpty, stage.faultCounts[.storeChange] < 2
        else { return false }
        let (old, new) = (spec.stores[0], "/stores/new-\(stage.faultCounts[.storeChange])")
        machine.note(.fault, "its backups move from \(old) to \(new)")
        formerStore = old
        spec.stores = [new, old]
        return true
    }

    fileprivate func loseSegment(_ generator: inout Generator) -> Bool {
        let bucket = generator.pick(buckets)
        guard leader != nil, !backups.isEmpty,
            spec.restore.map({ checked.contains($0.id) }) ?? true,
            let timeline,
            let last = bucket.segments(of: timeline.timelineName, asOf: stage.now).last
        else { return false }
        machine.note(.fault, "\(bucket.path) loses revisions \(last.first) to \(last.last)")
        bucket.remove("\(machine.name)/\(last.path)")
        bucket.lostSegmentAt = stage.now
        return true
    }

    /// Wipes one member, a majority or all. Requires a backup, since the loss could otherwise be
    /// unrecoverable.
    fileprivate func loseData(ofAll: Bool, _ generator: inout Generator) -> Bool {
        guard let record = machine.record, machine.status?.backup?.last != nil else { return false }
        guard canDecryptAll || backups.last.map({ $0.keyID == nil }) == true else { return false }
        var count = record.members.count
        if !ofAll {
            count = generator.within(1...max(1, count - 1))
            // A cluster gets one replacement an hour, which is slow to simulate.
            if hasLostMember { return false }
            hasLostMember = true
        }
        wipe(Array(record.members.prefix(count)))
        return true
    }

    private func wipe(_ members: [ClusterRecord.Member]) {
        for member in members {
            let data = "\(machine.membersFolder)/\(member.name)/data"
            machine.note(.fault, "\(member.name) loses its data")
            if let process = machine.process(using: data) { machine.end(process, .signal(9)) }
            do throws(DiskError) {
                try machine.disk.removeAll(data)
            } catch {
                fatalError("cannot wipe a simulated directory: \(error)")
            }
        }
    }

    fileprivate func changeUserByHand(_ generator: inout Generator) -> Bool {
        guard let leader, !spec.users.isEmpty else { return false }
        let user = Account(name: generator.pick(spec.users.keys.sorted()), password: "other")
        let everything = Grant(key: Array("/".utf8), rangeEnd: Array("0".utf8), access: .readWrite)
        let change = generator.pick([UserChange.grant(everything), .deleteUser, .setPassword, nil])
        // The operator correctly leaves an unmanaged root user of that name alone.
        let isOwn = machine.record?.users?[user.name]?.isManaged == true
        guard change != nil || isOwn else { return false }
        machine.note(.fault, "an administrator changes user \(user.name)")
        appliedUsers[user.name] = nil
        guardedUsers.remove(user.name)
        let result: Void? = try? machine.changeUsers(on: leader) { state throws(MemberError) in
            guard let change else { return try state.apply(.grantRootRole(user: user.name)) }
            try state.apply(change, to: user)
        }
        return result != nil
    }

    /// Makes a user's file invalid or empty for a while, or removes it briefly.
    fileprivate func breakUserFile(_ generator: inout Generator) -> Bool {
        let name = generator.pick(SiteWorld.userNames)
        guard let text = spec.text(ofUser: name), brokenUsers.insert(name).inserted
        else { return false }
        let typos = [text.replacing("permissions", with: "permisions"), text + "  - [", "", nil]
        let broken = generator.pick(typos)
        machine.note(.fault, "the file of user \(name) breaks")
        machine.declare(user: name, broken)
        let wasRemoved = stage.now - fileRemovedAt[name, default: Self.never] < 3_000_000
        count(.userFileEmptiedAfterRemoval, if: broken == "" && wasRemoved)
        if broken == nil { fileRemovedAt[name] = stage.now }
        stage.plan(in: broken == nil ? 500_000 : generator.seconds(2...150)) { [self] in
            guard brokenUsers.remove(name) != nil else { return }
            mendedAt = stage.now
            machine.declare(user: name, spec.text(ofUser: name))
        }
        return true
    }

    fileprivate func edit(_ fault: Fault, _ generator: inout Generator) -> Bool {
        switch fault {
        case .edit: spec.replicas = spec.replicas == 1 ? 3 : 1
        case .settings: spec.restarts += 1
        case .authentication: spec.hasAuthentication.toggle()
        case .decryption:
            guard spec.isEncrypted, leader != nil, !backups.isEmpty, !hasOpenRequest
            else { return false }
            if spec.isContinuous, let leader {
                let saved = buckets[0].reach(of: leader.clusterID, asOf: stage.now)
                count(.decryptedWithUnsavedWrites, if: saved ?? 0 < leader.story.revision)
            }
            spec.isEncrypted = false
        case .secondStore:
            // The second store may have the only backup.
            if spec.stores.count == 2, backups.isEmpty || formerStore != nil { return false }
            spec.stores =
                spec.stores.count == 1 ? spec.stores + [SiteSpec.secondStore] : [spec.stores[0]]
        case .version:
            // An edit that skips a version is refused, and then so are all later ones.
            guard leader?.story.version == spec.minor, let record = machine.record,
                record.rollout == nil, record.applied.spec.embeddedVersion?.minor == spec.minor
            else { return false }
            spec.minor = spec.minor == 6 ? generator.pick([5, 7]) : 6
        case .users:
            let name = generator.pick(SiteWorld.userNames)
            if isRewinding(name) { return false }
            guard spec.users[name] != nil else {
                spec.users[name] = SiteSpec.User()
                return true
            }
            switch generator.below(3) {
            case 0: spec.users[name] = nil
            case 1: spec.users[name]?.rotation += 1
            default: spec.users[name]?.reads = generator.pick([nil, "flags", "shared"])
            }
        case .restore:
            guard let request = request("restore", &generator) else { return false }
            spec.restore = request
        case .rewind:
            let name = generator.pick(SiteWorld.userNames)
            guard spec.users[name] != nil, !isRewinding(name),
                let request = request(name, &generator)
            else { return false }
            spec.users[name]?.rewind = request
        default: fatalError("\(fault) is not a fault of this world")
        }
        return true
    }

    /// A request for the newest backup, or for a later revision in the delta log.
    func request(_ prefix: String, _ generator: inout Generator) -> SiteSpec.Request? {
        guard let timeline, let backup = backups.last, spec.isEncrypted || backup.keyID == nil,
            let reach = buckets[0].reach(of: timeline.clusterID, asOf: stage.now)
        else { return nil }
        // After a revert, a revision may stand for two states.
        let isByName = reach == backup.revision || timeline.revert != nil || generator.chance(0.4)
        let later = Int64(generator.below(Int(reach - backup.revision) + 1))
        let request = SiteSpec.Request(
            id: "\(prefix)-\(name.lowercased())\(requests.count)",
            clusterID: timeline.clusterID,
            revision: backup.revision + (isByName ? 0 : later),
            backup: isByName ? backup.name : nil,
            askedAt: stage.now
        )
        requests[request.id] = request
        return request
    }
}
