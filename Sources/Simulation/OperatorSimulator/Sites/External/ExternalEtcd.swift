import ClusterModel
import Controller
import DiskIO
import Raft
import SeededRandom
import SimulationKit
import Storage
import StorageDoubles

/// An etcd that the world runs on a site's machine, as kubeadm would, and its administrator.
final class ExternalEtcd {
    /// The etcd from one creation or restore to the next, with one Raft log.
    final class Generation: CustomStringConvertible {
        let number: Int
        let truth: TrueTimeline
        /// Added to the position in the modeled log, in which restored data takes up entries.
        let indexOffset: Int
        let description: String
        var compacted: Int64 = 0
        var wasRecreated = false
        /// Whether it has shown a cluster ID and a Raft position that fit an earlier timeline.
        var hasPassedRecord = false

        /// Whether a restore may have left no evidence.
        var isConcealed: Bool { hasPassedRecord && compacted > 0 }

        init(_ number: Int, _ truth: TrueTimeline, indexOffset: Int, _ cause: String) {
            (self.number, self.truth, self.indexOffset) = (number, truth, indexOffset)
            description = "generation \(number) (\(cause) at \(truth.beganAt / 1_000_000)s)"
        }
    }

    private struct Member {
        let number: Int
        var id: UInt64

        var name: String { "etcd-\(number)" }
        var clientURL: String { ExternalEtcd.clientURL(number) }
        var peerURL: String { "http://10.0.0.\(number + 1):2380" }
    }

    unowned let site: Site
    private(set) var generations: [Generation] = []
    /// The number of the last generation that a probe found serving.
    private(set) var lastProbed = 0
    lazy var checker = ExternalChecker(self)
    /// Nil unless the operator defragments it.
    var databases: ExternalDatabases?
    private var members: [Member]
    /// The member that is being replaced.
    private var retiring: Member?
    /// When each member may start again, by number.
    private var downUntil: [Int: Int] = [:]

    init(at site: Site, size: Int, _ generator: inout Generator) {
        self.site = site
        members = (0..<size).map { Member(number: $0, id: generator.next() | 1) }
        // It has run for a long time.
        begin([], as: generator.next() | 1, atIndex: 10_000, "created")
    }

    static func clientURL(_ number: Int) -> String { "http://10.0.0.\(number + 1):2379" }

    var present: Generation { generations[generations.count - 1] }
    var clusterID: String { String(present.truth.clusterID, radix: 16) }
    var clientURLs: [String] { members.map(\.clientURL) }

    private var machine: OperatorWorld { site.machine }
    private var now: Int { site.stage.now }
    private var everyMember: [Member] { members + (retiring.map { [$0] } ?? []) }

    private func data(of member: Member, in generation: Int? = nil) -> String {
        "/etcd/\(generation ?? present.number)/\(member.name)"
    }

    func describePosition(of replica: Replica, in probe: inout Probe) {
        let index = UInt64(clamping: replica.applied + present.indexOffset)
        (probe.term, probe.appliedIndex) = (replica.term.rawValue, index)
        guard probe.isServing else { return }
        lastProbed = present.number
        guard let record = machine.record, let saved = record.raftPosition,
            record.clusterID == clusterID, checker.beginnings[record.incarnation] != present.number,
            replica.term.rawValue >= saved.term, index >= saved.index,
            (0..<Self.largeBump / 2).contains(replica.story.revision - saved.revision)
        else { return }
        present.hasPassedRecord = true
    }

    // MARK: - Supervision

    /// Starts the members that have exited, and continues a replacement.
    func supervise() {
        for member in everyMember
        where now >= downUntil[member.number] ?? 0
            && machine.process(using: data(of: member)) == nil
        {
            let arguments = [
                "--name=\(member.name)", "--advertise-client-urls=\(member.clientURL)",
                "--initial-advertise-peer-urls=\(member.peerURL)",
            ]
            machine.spawn(data(of: member), arguments, parent: -1)
        }
        guard let old = retiring, let leader = site.leader, leader.pending.isEmpty else { return }
        if let new = members.first(where: { leader.roster.member($0.id) == nil }) {
            _ = machine.propose(.add(new.id, url: new.peerURL, isLearner: false), to: leader)
        } else if leader.roster.member(old.id) != nil {
            _ = machine.propose(.remove(old.id), to: leader)
        } else {
            stop([old], for: 0)
            retiring = nil
        }
    }

    func observe() {
        for replica in machine.processes.compactMap(\.replica) {
            site.world.history.observe(replica)
        }
    }

    private func stop(_ stopped: [Member], for micros: Int) {
        observe()
        for member in stopped {
            downUntil[member.number] = now + micros
            guard let process = machine.process(using: data(of: member)) else { continue }
            machine.end(process, .signal(9))
        }
    }

    // MARK: - Faults

    /// What etcd's documentation recommends for `--bump-revision`.
    private static let largeBump: Int64 = 1_000_000_000

    /// Returns false if the fault does not apply now.
    func inject(_ fault: Fault, _ generator: inout Generator) -> Bool {
        switch fault {
        case .externalLeaderKill:
            guard let id = site.leader?.id else { return false }
            machine.note(.fault, "the etcd's leader is killed")
            stop(everyMember.filter { $0.id == id }, for: generator.seconds(1...40))
        case .externalOutage:
            machine.note(.fault, "all members of the etcd are killed")
            stop(everyMember, for: generator.seconds(5...90))
        case .externalReplacement:
            // A smaller cluster would lose its quorum if the old member were stopped too early.
            guard retiring == nil, members.count >= 3, let last = members.last else { return false }
            let new = Member(number: last.number + 1, id: generator.next() | 1)
            let old = members.remove(at: generator.below(members.count))
            machine.note(.fault, "\(new.name) replaces \(old.name)")
            members.append(new)
            retiring = old
            createLog(of: new, [], as: present.truth.clusterID, in: present.number)
        case .externalCompaction:
            guard let revision = site.leader?.story.revision else { return false }
            present.compacted = max(present.compacted, revision - generator.pick([0, 1, 10]))
            machine.note(.fault, "the etcd is compacted to revision \(present.compacted)")
        case .externalRestore, .externalBumpedRestore, .externalForeignRestore, .externalRecreation:
            replaceData(fault, &generator)
        default: fatalError("\(fault) is not a fault of an external etcd")
        }
        return true
    }

    private func replaceData(_ fault: Fault, _ generator: inout Generator) {
        stop(everyMember, for: generator.seconds(1...30))
        retiring = nil
        let old = present
        machine.disk.wipe("/etcd/\(old.number)")
        var id = old.truth.clusterID
        if fault == .externalForeignRestore || fault == .externalRecreation && generator.chance(0.5)
        {
            id = generator.next() | 1
            for index in members.indices { members[index].id = generator.next() | 1 }
        }
        if fault == .externalRecreation {
            begin([], as: id, atIndex: 0, "recreated empty")
            present.wasRecreated = true
            return
        }
        let revision = generator.pick(old.truth.states).revision
        var data = SimulatedSnapshot(old.truth.commands).upTo(revision).commands.filter { command in
            if case .begin = command { true } else { command.isData }
        }
        var (cause, compacted) = ("restored to revision \(revision)", min(old.compacted, revision))
        if fault == .externalBumpedRestore {
            compacted = revision + generator.pick([1_000, Self.largeBump])
            data.append(.begin(revision: compacted))
            cause += ", raised to \(compacted)"
        }
        begin(data, as: id, atIndex: 0, cause)
        present.compacted = compacted
    }

    /// Gives every member a new Raft log with this data.
    private func begin(_ restored: [Command], as id: UInt64, atIndex index: Int, _ cause: String) {
        let number = generations.count + 1
        let founders: [Command] = members.flatMap { member in
            [.add(member.id, url: member.peerURL, isLearner: false), .name(member.id, member.name)]
        }
        for member in members { createLog(of: member, founders + restored, as: id, in: number) }
        let truth: TrueTimeline
        do throws(WALError) {
            let replica = try Replica(data(of: members[0], in: number), on: machine.disk)
            truth = TrueTimeline(replica, "", .empty, after: nil, at: now)
            replica.close()
        } catch {
            fatalError("cannot read a new simulated WAL: \(error)")
        }
        site.timelines.append(truth)
        site.world.history.timelines[id] = truth
        generations.append(Generation(number, truth, indexOffset: index - restored.count, cause))
        machine.note(.fault, "the etcd is now \(present), with cluster ID \(clusterID)")
    }

    private func createLog(of member: Member, _ log: [Command], as id: UInt64, in generation: Int) {
        do throws(WALError) {
            let path = data(of: member, in: generation)
            try Replica.create(path, id: member.id, clusterID: id, log, on: machine.disk)
        } catch {
            fatalError("cannot create a simulated WAL: \(error)")
        }
    }
}
