package import EtcdProto
import Member
package import Raft
package import SeededRandom
package import SimulationKit

/// A cluster of real members on simulated machines, network and time. One seed decides everything,
/// so a run can be repeated exactly.
///
/// The members run production code. Disk, backend and transport are simulated, and this class takes
/// the place of `MemberLoop`. Invariants are checked during the run, and failures are collected in
/// `violations`.
///
/// Start reading at `World+Processes`. `ClusterFaultInjector` injects the faults; `Workload` and
/// `MembershipClient` send the requests.
package final class World {
    package let stage: SimulationScheduler
    package let options: WorldOptions
    package internal(set) var machines: [Machine] = []
    package let clusterID: ClusterID
    package let history = History()
    /// The machines whose members became ready, once per process.
    package internal(set) var readyMembers: [Int] = []
    /// The members that have learned of their removal.
    package internal(set) var removedMembers: [MemberID] = []
    package var drops: ((Message) -> Bool)?
    /// Called when a member starts, to send clients to it.
    var memberStarted: ((Int) -> Void)?
    /// Called when a process exits, to schedule its restart.
    var processEnded: ((Int) -> Void)?
    /// Called when a member learns of its removal, to remove its machine.
    var memberRemoved: ((Int) -> Void)?

    /// Changes the membership; nil if the run has no reconfiguration.
    var administrator: MembershipClient?
    /// The membership at the highest index that any member has applied.
    var knownMembership: Membership

    var pendingTurns: [Bool] = []
    var transfers: [SimulatedTransfer] = []
    var transferFault: TransferFault?
    var clockGenerator: Generator
    var watchGenerator: Generator
    var refusalGenerator: Generator
    var logReadGenerator: Generator
    private var nextLeaseCall: UInt64 = 0

    // Checkers.
    var leaders = LeaderChecker()
    var committed = CommittedLogChecker()
    var matching = LogMatchingChecker()
    var applied = AppliedStateChecker(interval: 128)
    var appliedOnce = AppliedOnceChecker()
    var memberships = MembershipChecker()
    var reference: ReferenceHistory
    var writeLog = WriteLogChecker()
    var leases = LeaseChecker()
    /// When a leader last became the primary lessor.
    var lastPromotion = 0

    package init(_ seed: Seed, _ options: WorldOptions, trace: Trace = Trace()) throws {
        self.options = options
        stage = SimulationScheduler(seed, options.network, trace)
        clockGenerator = seed.generator(for: 3)
        watchGenerator = seed.generator(for: 6)
        refusalGenerator = seed.generator(for: 8)
        logReadGenerator = seed.generator(for: 42)
        reference = try ReferenceHistory()
        let names = (1...options.members).map { "n\($0)" }
        let cluster = try InitialCluster(
            parsing: names.map { "\($0)=http://\($0):2380" }.joined(separator: ","),
            token: Self.token
        )
        clusterID = cluster.clusterID
        knownMembership = Membership(members: cluster.members)
        for name in names {
            guard let member = cluster.member(named: name) else { continue }
            let first = Startup.FirstStartMode.bootstrap(cluster, member: member.id)
            add(Machine(name, member.id, first, options))
        }
    }

    package convenience init(members: Int = 3, seed: UInt64 = 1) throws {
        var options = WorldOptions()
        options.members = members
        try self.init(Seed(seed), options)
    }

    static let token = "world"

    /// Creates a machine for a joining member and returns its index.
    package func addMachine(_ name: String, _ id: MemberID) -> Int {
        add(Machine(name, id, .join(clusterID, member: id), options))
        return machines.count - 1
    }

    private func add(_ machine: Machine) {
        let clock =
            machines.count < options.clocks.count ? options.clocks[machines.count] : 1_000
        machines.append(machine)
        pendingTurns.append(false)
        stage.addMachine(clock: clock)
    }

    /// The length of the fastest machine's second, in true milliseconds.
    var fastestClock: Int {
        machines.indices.map { stage.clock(of: $0) }.min() ?? 1_000
    }

    /// A request ID for a client's lease command.
    func nextLeaseRequest() -> UInt64 {
        nextLeaseCall += 1
        return 0x0102 << 48 | nextLeaseCall
    }

    /// Whether a request ID came from `nextLeaseRequest`.
    static func isLeaseRequest(_ id: UInt64) -> Bool {
        id >> 48 == 0x0102
    }

    /// Milliseconds since the world began.
    package var now: Int { stage.now / 1_000 }

    package var violations: [Violation] { stage.violations }

    func report(_ violation: Violation?) {
        stage.report(violation)
    }

    package func run(milliseconds: Int) {
        _ = stage.run(atMost: milliseconds * 1_000) { false }
    }

    /// Runs until the condition holds. Returns false on timeout.
    @discardableResult
    package func run(atMost milliseconds: Int, until condition: () -> Bool) -> Bool {
        stage.run(atMost: milliseconds * 1_000, until: condition)
    }

    /// The machine whose member leads with the highest term.
    package var leader: Int? {
        var found: (index: Int, term: Term)?
        for (index, machine) in machines.enumerated() {
            guard let member = machine.member, member.isLeader else { continue }
            if found.map({ $0.term < member.term }) ?? true { found = (index, member.term) }
        }
        return found?.index
    }
}
