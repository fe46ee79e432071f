import ClusterModel
import Controller
import KubernetesRuntime
import OperatorSimulator
import SeededRandom
import SimulationKit

/// One operator, from its election to its exit. Once it is dead, all its requests fail.
final class OperatorProcess: @unchecked Sendable {  // because one thread drives the world
    /// How long after its last renewal the Lease expires.
    static let leaseDuration = 15_000_000

    unowned let world: KubernetesWorld
    let name: String
    let cache: WatchCache
    let sleeper: Sleeper
    private(set) var isDead = false
    /// Whether the operator has lost the Lease but not yet exited.
    private(set) var isDeposed = false
    /// The members whose agents could not decode its last request.
    var refusingAgents: Set<String> = []
    /// An `operatorCrash` or `deposedLeader` fault that fires after `mutations` more mutations.
    var pendingFault: (fault: Fault, mutations: Int)?
    var records: ConfigMapRecords?
    var needsNewWorker = false
    /// The tasks to cancel when the operator dies.
    var tasks: [Task<Void, Never>] = []
    private var pausedUntil = 0
    private var lastSteps: [Step] = []
    private var lastSummary = ""
    /// The number of consecutive plans with the same steps.
    private var repetitions = 0

    init(_ world: KubernetesWorld, number: Int) {
        let sleeper = Sleeper()
        self.world = world
        self.sleeper = sleeper
        name = "operator \(number)"
        cache = WatchCache(world, sleeper: sleeper)
    }

    func start() {
        world.note(.lead, "\(name) acquires the Lease")
        tasks = [
            Task(executorPreference: world.taskExecutor) { [self] in await reconcileUntilDead() }
        ]
    }

    func kill(_ cause: String) {
        if isDead { return }
        world.note(.end, "\(name) exits \(cause)")
        if !isDeposed { world.leaseFreeAt = world.stage.now + Self.leaseDuration }
        isDead = true
        world.operators.removeAll { $0 === self }
        for task in tasks { task.cancel() }
        tasks = []
        sleeper.ring()
    }

    private func reconcileUntilDead() async {
        var worker = makeWorker()
        while !isDead {
            await delay()
            let wanted = await worker.reconcile()
            if isDead { break }
            if needsNewWorker { worker = makeWorker() }
            // A waiting operator polls several times a second, which would dominate the run time.
            let least: Int = min(10_000_000, 250_000 << min(repetitions, 6))
            let micros = Int(wanted / Duration.microseconds(1))
            await sleeper.sleep(max(least, micros), on: world.stage)
        }
        records = nil
    }

    /// Traces a plan, unless it repeats the last one.
    func trace(_ plan: Plan) {
        if isDead { return }
        repetitions = plan.steps == lastSteps ? repetitions + 1 : 0
        lastSteps = plan.steps
        var action: String = plan.steps.map { "\($0)" }.joined(separator: ", ")
        if let reason = plan.blockedBy { action = "blocked by \(reason)" }
        if action.isEmpty { action = "waiting for \(plan.waitingFor ?? "nothing")" }
        let summary = "\(name) plans: \(action): \(plan.reason)"
        if summary != lastSummary { world.note(.ask, summary) }
        lastSummary = summary
    }

    // MARK: - Requests

    /// The latency of one request, and the pause of a deposed operator.
    func delay() async {
        if isDead { return }
        await world.sleep(world.latency())
        let pause = pausedUntil - world.stage.now
        if pause > 0 { await world.sleep(pause) }
    }

    /// Like `delay`, for a request that changes something. Faults strike between the operator's
    /// check of its Lease and the request's arrival.
    func delayMutation() async {
        if let pending = pendingFault, !isDead {
            pendingFault?.mutations -= 1
            if pending.mutations == 0 {
                pendingFault = nil
                if pending.fault == .deposedLeader { depose() } else { kill("in a crash") }
            }
        }
        await delay()
        if isDeposed, !isDead { world.stage.count(.deposedLeaderActed) }
    }

    private func depose() {
        let stage = world.stage
        let pause = Self.leaseDuration + stage.generator.within(1_000_000...25_000_000)
        let remaining = pause + stage.generator.within(1_000_000...20_000_000)
        world.note(.fault, "\(name) is paused for \(pause / 1_000_000)s, and loses the Lease")
        isDeposed = true
        pausedUntil = stage.now + pause
        world.leaseFreeAt = stage.now + Self.leaseDuration
        // Nothing fences a request that was sent before the pause, such as one that lowers the PDB.
        world.checker.excuseDisruptions(for: remaining + 20_000_000)
        stage.plan(in: remaining) { [self] in kill("after losing the Lease") }
    }
}
