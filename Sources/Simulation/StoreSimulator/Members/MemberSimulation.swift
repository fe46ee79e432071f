import Keyspace
import Member
package import SeededRandom
package import SimulationKit
import StorageDoubles

/// One run of the simulation of full members.
package final class MemberSimulation {
    private let options: Options
    private let world: World
    private let injector: ClusterFaultInjector
    private let workload: Workload
    private var generator: Generator

    package init(_ seed: Seed, _ options: Options, _ trace: Trace) {
        self.options = options
        generator = seed.generator(for: 4)
        do {
            world = try World(seed, options.world, trace: trace)
        } catch {
            fatalError("cannot create the simulated cluster: \(error)")
        }
        world.stage.ignored = options.ignored
        injector = ClusterFaultInjector(world, options.faults, downtime: options.downtime)
        workload = Workload(world, options)
        if options.faults[.reconfiguration] > 0 { world.administrator = MembershipClient(world) }
    }

    package func run() -> Report {
        world.processEnded = { [unowned self] in injector.processEnded($0) }
        world.memberRemoved = { [unowned self] index in
            world.stage.plan(in: 1_000_000) { [unowned self] in
                if !world.machines[index].isGone { world.removeMachine(index) }
            }
        }
        for index in world.machines.indices { world.restart(index) }
        workload.start()
        injector.start()
        phase("faults for \(options.duration)ms")
        _ = world.run(atMost: options.duration) { isViolated }
        if !isViolated { checkLiveness() }
        if !isViolated { checkConvergence() }
        return Report(world.stage, operations: world.history.answerCount)
    }

    private var isViolated: Bool { !world.stage.violations.isEmpty }

    private func phase(_ text: String) {
        world.stage.note(.phase, -1) { "--- \(text)" }
    }

    /// Long enough for many elections, by the slowest clock, and for the slowest disk.
    private var timeout: Int {
        30 * 2 * 10 * options.world.tick * 2 + 20_000
    }

    private func checkLiveness() {
        injector.stop()
        world.transferFault = nil
        for machine in world.machines { machine.addMemory() }
        let core = chooseCore()
        phase("faults stop for \(core.map { world.machines[$0].name }.joined(separator: " "))")
        world.stage.network.calm()
        world.healNetwork()
        for index in world.machines.indices {
            core.contains(index) ? heal(index) : leaveOut(index, core)
        }
        var probe = World.Answer<Int64>()
        var next = 0
        let isAlive = world.run(atMost: timeout) {
            if isViolated || probe.isSuccess { return true }
            if world.now >= next, let index = core.first(where: { _ in generator.chance(0.4) }) {
                next = world.now + 500
                if world.isRunning(index) {
                    probe = world.put("probe", "\(world.stage.now)", on: index)
                }
            }
            return false
        }
        if !isAlive {
            world.stage.report(
                "progress after the faults",
                "no write succeeded within \(timeout)ms"
            )
        }
    }

    private func chooseCore() -> [Int] {
        var voters = world.machines.indices.filter { index in
            let id = world.machines[index].id
            return world.knownMembership.voters.contains { $0.id == id }
                && !world.machines[index].isGone && !world.machines[index].isRotten
        }
        let majority = world.knownMembership.voters.count / 2 + 1
        generator.shuffle(&voters)
        if needsEverybody || voters.count <= majority { return voters.sorted() }
        let size = generator.within(majority...voters.count)
        return voters.prefix(size).sorted()
    }

    /// A membership change in progress could make any member necessary for quorum.
    private var needsEverybody: Bool { world.administrator != nil }

    private func heal(_ index: Int) {
        let machine = world.machines[index]
        world.stage.resume(index)
        world.stage.healDisk(index)
        if machine.disk.isCrashed { world.crash(index, tear: .sectors) }
        machine.disk.heal()
        machine.rows.failures = []
        world.restart(index)
    }

    /// Crashes, pauses or isolates a machine outside `core`, so that it cannot interfere.
    private func leaveOut(_ index: Int, _ core: [Int]) {
        if needsEverybody { return heal(index) }
        switch generator.below(4) {
        case 0: if world.isRunning(index) { world.crash(index) }
        case 1: world.stage.pause(index, for: timeout * 1_000)
        case 2: for other in core { world.cut(index, other) }
        default:
            for other in core {
                world.cut(index, other)
                world.cut(other, index)
            }
        }
    }

    /// Checks that every lease expires in time on every member, once renewals have stopped.
    private func checkLeases() {
        phase("waiting for leases to expire")
        let quiet = world.stage.now
        let bound = world.leaseBound(ttl: LeaseClient.longestTTL)
        while let first = world.leases.living.first {
            let start = max(quiet, world.lastPromotion)
            let end = start / 1_000 + bound
            guard world.now < end else {
                return world.stage.report(
                    LeaseChecker.lateName,
                    "lease \(first) did not expire within \(bound)ms after \(start)µs"
                )
            }
            world.run(atMost: end - world.now) { world.leases.living.isEmpty || isViolated }
            if isViolated { return }
        }
        if world.allMembersCaughtUp { return }
        if !world.converges(within: timeout), !isViolated {
            world.stage.report(
                "convergence",
                "members did not converge after the leases expired: \(world.summary)"
            )
        }
    }

    /// Checks that every watch eventually receives all its events.
    private func checkWatches() {
        phase("waiting for watches to catch up")
        let hasAll = world.run(atMost: 20_000) { workload.haveObserversSeenAll || isViolated }
        if !hasAll { world.stage.report(workload.checkObservers()) }
    }

    /// Checks that idle members give back the space of compacted rows.
    private func checkSpace() {
        let running = world.machines.filter { $0.member != nil }
        func unused() -> Int64 {
            running.compactMap(\.backend).map { $0.sizeOnDisk - $0.sizeInUse }.max() ?? 0
        }
        let step = options.world.reclaimsPerCommit
        guard step > 0 else { return }
        phase("waiting for unused space to come back")
        let commitTime = 2 * (options.world.backendInterval + options.world.backendDelay.upperBound)
        let bound = timeout + Int(unused()) / step * commitTime
        if world.run(atMost: bound, until: { unused() == 0 || isViolated }) { return }
        world.stage.report("space returns", "\(unused()) bytes are still unused after \(bound)ms")
    }

    private func checkConvergence() {
        phase("all faults are healed")
        workload.stop()
        for index in world.machines.indices { heal(index) }
        let isQuiet = world.converges(within: timeout)
        if !isQuiet, !isViolated {
            world.stage.report(
                "convergence",
                "members did not converge within \(timeout)ms: \(world.summary)"
            )
        }
        if !isViolated { checkLeases() }
        if !isViolated { checkWatches() }
        if !isViolated { checkSpace() }
        world.history.abandonAll()
        if isViolated { return }
        let operations = world.finalOperations
        let verdict = LinearizabilityChecker.verdict(on: operations, by: .revisions)
        world.stage.count(.linearizabilityChecked)
        switch verdict {
        case .linearizable: break
        case .violation(let violation): world.stage.report(violation)
        case .undecided(let reason):
            world.stage.count(.linearizabilityUndecided)
            phase("no verdict on linearizability: \(reason)")
        }
    }
}
