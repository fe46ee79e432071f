import Backup
import ClusterAPI
import Controller
import DiskIO
import Planning
import SeededRandom
import SimulationKit
import StorageDoubles

/// The failures and the users' edits in a `SiteWorld`. Each returns false if it cannot happen now.
extension SiteWorld {
    static let userNames = ["ann", "bob", "cat"]

    func inject(_ fault: Fault, _ generator: inout Generator) -> Bool {
        let site = generator.pick(living)
        let machine = site.machine
        switch fault {
        case .operatorKill: machine.operatorDies("by SIGKILL")
        case .operatorCrash: machine.run?.changesLeft = generator.below(20)
        case .machinePowerLoss: machine.losePower()
        case .memberKill:
            if machine.processes.isEmpty { return false }
            machine.end(generator.pick(machine.processes), .signal(9))
        case .lostAnswer: machine.lostAnswers += 1
        case .wipe: return primary.loseData(ofAll: false, &generator)
        case .totalLoss: return primary.loseData(ofAll: true, &generator)
        case .storeOutage:
            let bucket = generator.pick(primary.buckets)
            bucket.downUntil = max(
                bucket.downUntil,
                stage.now + generator.within(5...200) * 1_000_000
            )
            machine.note(.fault, "\(bucket.path) is down until \(bucket.downUntil / 1_000_000)s")
        case .failover: return failOver(&generator)
        case .userDrift: return primary.changeUserByHand(&generator)
        default: return primary.edit(fault, &generator)
        }
        return true
    }

    private func failOver(_ generator: inout Generator) -> Bool {
        guard let standby, standby.machine.status?.standby?.revision != nil, sites.count < 4 else {
            return false
        }
        primary.destroy()
        standby.spec.promotes = true
        return true
    }
}

extension Site {
    /// The backups of the running cluster in its primary store, once they have any.
    private var backups: [Backup] {
        timeline.map { buckets[0].backups(of: $0.clusterID, asOf: stage.now) } ?? []
    }

    /// Wipes one member, a majority or all. Without a backup, that could rightly end the cluster.
    fileprivate func loseData(ofAll: Bool, _ generator: inout Generator) -> Bool {
        guard let record = machine.record, machine.status?.backup?.last != nil else { return false }
        var count = record.members.count
        if !ofAll {
            count = generator.within(1...max(1, count - 1))
            // A cluster gets one replacement an hour, which is long to simulate.
            if hasLostMember { return false }
            hasLostMember = true
        }
        for member in record.members.prefix(count) {
            let data = "\(machine.membersFolder)/\(member.name)/data"
            machine.note(.fault, "\(member.name) loses its data")
            if let process = machine.process(using: data) { machine.end(process, .signal(9)) }
            do throws(DiskError) {
                try machine.disk.removeAll(data)
            } catch {
                fatalError("cannot wipe a simulated directory: \(error)")
            }
        }
        return true
    }

    fileprivate func changeUserByHand(_ generator: inout Generator) -> Bool {
        guard let leader, !spec.users.isEmpty else { return false }
        let user = Account(name: generator.pick(spec.users.keys.sorted()), password: "other")
        let everything = Grant(key: Array("/".utf8), rangeEnd: Array("0".utf8), access: .readWrite)
        let change = generator.pick([UserChange.grant(everything), .deleteUser, .setPassword])
        machine.note(.fault, "an administrator changes user \(user.name)")
        let result: Void? = try? machine.changeUsers(on: leader) { state throws(MemberError) in
            try state.apply(change, to: user)
        }
        return result != nil
    }

    fileprivate func edit(_ fault: Fault, _ generator: inout Generator) -> Bool {
        switch fault {
        case .edit: spec.replicas = spec.replicas == 1 ? 3 : 1
        case .settings: spec.restarts += 1
        case .authentication: spec.hasAuthentication.toggle()
        case .secondStore:
            // The second store may have the only backup.
            if spec.stores.count == 2, backups.isEmpty { return false }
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

    /// Names the newest backup, or a revision in the delta log after it.
    private func request(_ prefix: String, _ generator: inout Generator) -> SiteSpec.Request? {
        guard let timeline, let backup = backups.last,
            let reach = buckets[0].reach(of: timeline.clusterID, asOf: stage.now)
        else { return nil }
        let isByName = reach == backup.revision || generator.chance(0.4)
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
