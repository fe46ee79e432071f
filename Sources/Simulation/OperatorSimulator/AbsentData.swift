import ClusterAPI
import ClusterModel
import DiskIO
import SeededRandom
import SimulationKit
import Storage
import StorageDoubles

/// `Fault.absentData`: moves a majority's data directories away, and later back.
final class AbsentData {
    struct Moved {
        let member: String
        let clusterID: String
        let home: String
        let place: String
    }

    private unowned let world: OperatorWorld
    private(set) var moved: [Moved] = []
    private var isPending = false
    private var count = 0

    /// Long enough for a write.
    private static let lag = 11_000_000

    init(_ world: OperatorWorld) { self.world = world }

    /// Cuts the minority off first, so that only the moved data has the last writes.
    func inject(_ generator: inout Generator) -> Bool {
        guard !isPending, moved.isEmpty, let majority else { return false }
        let others = Set(world.processes.map(\.data)).subtracting(majority.map(\.data))
        let absence = generator.seconds(1...400)
        world.cutOff.formUnion(others)
        isPending = true
        world.stage.plan(in: Self.lag) { [unowned self] in
            isPending = false
            moveAway()
            world.cutOff.subtract(others)
            putBack(in: absence)
        }
        return true
    }

    /// The leader and enough other voters for a quorum; nil unless the cluster is as recorded.
    private var majority: [SimulatedProcess]? {
        guard let record = world.record, record.activity == .serving, world.isAsRecorded,
            world.visitors.isEmpty, world.guests.isEmpty, world.rottenCount == 0,
            let leader = world.confirmedLeader, world.checker.isOfNewest(leader)
        else { return nil }
        let names = record.voters.filter(\.hasLog).map(\.name)
        let voters = world.processes.filter { (process: SimulatedProcess) -> Bool in
            process.parent > 0 && process.replica != nil && names.contains(process.name)
                && world.exists(process.data)
        }
        let ordered =
            voters.filter { $0.data == leader.data } + voters.filter { $0.data != leader.data }
        let quorum = VoterSet.quorum(of: record.voters.count)
        return ordered.count < quorum ? nil : Array(ordered.prefix(quorum))
    }

    private func moveAway() {
        guard let victims = majority, let clusterID = world.record?.clusterID else { return }
        for victim in victims {
            count += 1
            let place = "/moved/\(count)"
            world.note(.fault, "\(victim.data) is moved to \(place)")
            world.end(victim, .signal(9))
            move(victim.data, to: place)
            moved.append(
                Moved(member: victim.name, clusterID: clusterID, home: victim.data, place: place)
            )
        }
    }

    private func putBack(in delay: Int) {
        if moved.isEmpty { return }
        world.stage.plan(in: delay) { [unowned self] in
            if let record = world.record { putBack(into: record) }
            putBack(in: 10_000_000)
        }
    }

    private func putBack(into record: ClusterRecord) {
        moved.removeAll { $0.clusterID != record.clusterID || record.member($0.member) == nil }
        // A user who has approved a recovery, or sees one run, knows that it is too late.
        let isGivenUp =
            world.checker.agreedRecoveries.contains(record.clusterID) && world.intactVoters > 0
        guard !isGivenUp, record.activity.recovery == nil else { return }
        for data in moved where !world.exists(data.home) && world.exists(data.home.parent) {
            world.note(.fault, "\(data.home) is back")
            world.stage.count(.dataReturned)
            move(data.place, to: data.home)
        }
        moved = []
    }

    private func move(_ source: String, to target: String) {
        do throws(DiskError) {
            try world.disk.createDirectory("/moved")
            try world.disk.rename(source, to: target)
            for path in [source, target] { try world.disk.syncDirectory(path.parent) }
        } catch {
            fatalError("cannot move a simulated directory: \(error)")
        }
    }
}

extension OperatorChecker {
    /// Checks that a recovery that no user has approved keeps what only moved data has.
    func checkAbsentData(of record: ClusterRecord, against store: [String: String]) {
        guard !agreedRecoveries.contains(record.clusterID) else { return }
        for data in world.absentData.moved
        where data.clusterID == record.clusterID && record.member(data.member) != nil {
            guard let log = try? Replica.Log(data.place, on: world.disk) else { continue }
            let lost = acknowledged.keys.filter { store[$0] == nil && log.story.store[$0] != nil }
            guard let key = lost.min() else { continue }
            report(Self.absence, "the recovery gives up \(key), which \(data.place) has")
        }
    }
}
