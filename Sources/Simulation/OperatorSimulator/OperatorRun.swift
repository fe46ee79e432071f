import ClusterModel
import Controller
import MachineOperator
import ProcessesAndFiles
import SimulationKit

/// The in-memory state of one operator process. Once the process is dead, its remaining tasks have
/// no effect.
final class OperatorRun: @unchecked Sendable {  // because one thread drives the world
    let number: Int
    private(set) var isDead = false
    /// The PIDs of the member processes it supervises, by data directory.
    var held: [String: Int32] = [:]
    var ended: [String: [ExitedProcess]] = [:]
    /// The IDs of the members that reported healthy in the last probe.
    var said: Set<EtcdMemberID> { saidOwn.union(saidOthers) }
    var saidOwn: Set<EtcdMemberID> = []
    /// The unmanaged members in `said`.
    var saidOthers: Set<EtcdMemberID> = []
    /// If no voter reported healthy, the IDs of the members that were reachable but did not
    /// respond.
    var silent: Set<UInt64> = []
    /// The IDs of the members that denied the operator access in the last probe.
    var denied: Set<UInt64> = []
    /// The voter IDs in the last probe's member list; empty if no member returned one.
    var voters: Set<UInt64> = []
    /// The number of members disrupted in the current reconcile.
    var disruptions = 0
    /// Receives the worker's progress events.
    var progress: AsyncStream<Progress>.Continuation?
    var catalog = SpecCatalog()
    var lock: StateLock?
    var worker: ClusterWorker?
    /// The worker's cluster directory.
    var cluster: ClusterDirectory?
    /// The number of disk writes that succeed before the process crashes in the next one.
    var changesLeft: Int?
    /// Set while it stops the members before exiting.
    var afterExit: (() -> Void)?
    var exitTask: Task<Void, Never>?
    private let sleeper = Sleeper()

    init(number: Int) { self.number = number }

    func die() {
        isDead = true
        lock?.release()
        lock = nil
        progress?.finish()
        exitTask?.cancel()
        ring()
    }

    /// Triggers the next reconcile at once.
    func ring() { sleeper.ring() }

    func sleep(_ micros: Int, on stage: SimulationScheduler) async {
        if !isDead { await sleeper.sleep(micros, on: stage) }
    }
}
