import ClusterModel
import DiskIO
import SeededRandom
import SimulationKit
import StorageDoubles

extension OperatorWorld {
    /// Kills all members, or all but the one with the shortest log, and flips a bit at the start of
    /// their WALs. Their databases stay intact, and lack up to two applied entries.
    ///
    /// - Returns: False if the cluster is changing, or has another fault of its data.
    func damageManyWALs(_ generator: inout Generator) -> Bool {
        let running = processes.filter { $0.parent > 0 }.sorted { $0.data < $1.data }
        guard let record, record.activity == .serving, isAsRecorded, guests.isEmpty,
            visitors.isEmpty, removedByHand.isEmpty, rottenCount == 0, withoutDatabase.isEmpty,
            record.members.allSatisfy({ $0.isVoter && $0.hasLog && $0.departure == nil }),
            running.map(\.name).sorted() == record.members.map(\.name).sorted(),
            intactVoters == running.count,
            running.allSatisfy({ !$0.isOnHungDisk && ($0.replica?.applied ?? 0) > 8 })
        else { return false }
        let shortest = running.min { ($0.replica?.lastIndex ?? 0) < ($1.replica?.lastIndex ?? 0) }
        let spared: String? = running.count > 1 && generator.chance(0.5) ? shortest?.data : nil
        for victim in running where victim.data != spared {
            guard let replica = victim.replica else { continue }
            let applied = replica.log[..<(replica.applied - generator.below(3))]
            let byte = Int64(generator.within(80...160))
            let folder = Replica.folder(victim.data)
            end(victim, .signal(9))
            do {
                checker.damagedLogs[victim.data] = try Replica.Log(victim.data, on: disk)
                try SimulatedDatabase.write(applied, in: victim.data, on: disk)
                if options.damagesRecords, let key = replica.story.store.keys.min() {
                    let path = SimulatedDatabase.damagedKeyPath(in: victim.data)
                    try disk.replace(path, with: Array(key.utf8))
                }
                let first: String? = try disk.list(folder).first { $0.hasSuffix(".wal") }
                if let first { try disk.rot("\(folder)/\(first)", at: byte, bit: 3) }
            } catch {
                fatalError("cannot damage a simulated WAL: \(error)")
            }
        }
        return true
    }
}

extension OperatorChecker {
    /// The damaged key that a rebuild leaves out. That needs an approval, and no intact copy.
    func checkDroppedKey(_ record: ClusterRecord) -> String? {
        guard let recovery = record.activity.recovery, let key = recovery.salvaged?.dropped?.what
        else { return nil }
        guard recovery.restore == nil else { return key }
        world.stage.count(.damagedRecordDropped)
        if !agreedRecoveries.contains(record.clusterID) {
            report(Self.consent, "key \(key) was dropped without approval")
        }
        if record.voters.contains(where: { world.log(of: $0) != nil }) {
            report(Self.loss, "key \(key) was dropped, although a member has it")
        }
        return key
    }

    /// What the members' damaged WALs held, if a rebuild must not give that up. A requested restore
    /// may.
    func salvageableLogs(_ record: ClusterRecord) -> [Replica.Log] {
        if let restore = record.activity.recovery?.restore, restore.origin != .dataLoss {
            return []
        }
        if world.options.damagesRecords, record.voters.contains(where: { world.log(of: $0) != nil })
        {
            return []
        }
        return record.voters.compactMap { member -> Replica.Log? in
            let data = "\(world.membersFolder)/\(member.name)/data"
            guard world.exists(Replica.folder(data)), world.log(of: member) == nil,
                world.exists(SimulatedDatabase.path(in: data)), member.departure?.unlistedAt == nil
            else { return nil }
            return damagedLogs[data]
        }
    }
}
