import SeededRandom
import SimulationKit
import StorageDoubles

/// A simulated cluster into which faults can be injected.
protocol FaultTarget: AnyObject {
    var stage: SimulationScheduler { get }
    var machineCount: Int { get }
    /// The machine that leads with the highest term.
    var leader: Int? { get }
    func isRunning(_ index: Int) -> Bool
    func crash(_ index: Int, tear: MemoryDisk.TornWriteMode)
    func restart(_ index: Int)
    func cut(_ from: Int, _ to: Int)
    func join(_ from: Int, _ to: Int)
    /// Injects a fault specific to this simulation. Returns false if that is not possible now.
    func inject(_ fault: Fault, _ generator: inout Generator) -> Bool
}

/// Injects process, disk and network faults according to the schedule.
final class ClusterFaultInjector {
    private unowned let world: any FaultTarget
    private lazy var schedule = FaultSchedule(world.stage, rates) { [unowned self] in
        inject($0, &$1)
    }
    private let rates: FaultRates
    /// How long a crashed process stays down, in milliseconds.
    private let downtime: ClosedRange<Int>
    private var restarts: Generator

    init(_ world: any FaultTarget, _ rates: FaultRates, downtime: ClosedRange<Int>) {
        self.world = world
        self.rates = rates
        self.downtime = downtime
        restarts = world.stage.seed.generator(for: 99)
    }

    func start() { schedule.start() }

    /// Stops injecting faults. Timed pauses and disk faults still end on schedule.
    func stop() { schedule.stop() }

    /// Schedules the restart of a process that exited.
    func processEnded(_ index: Int) {
        let pause = restarts.within(downtime)
        world.stage.plan(in: pause * 1_000) { [unowned self] in
            if !schedule.isStopped { world.restart(index) }
        }
    }

    private func inject(_ fault: Fault, _ generator: inout Generator) -> Bool {
        switch fault {
        case .kill: end(&generator, tears: [.everything])
        case .powerLoss: end(&generator, tears: [.nothing, .sectors, .bytes])
        case .blackout: blackout(&generator)
        case .pause: pause(&generator)
        case .partition: partition(&generator, isOneWay: false)
        case .oneWayPartition: partition(&generator, isOneWay: true)
        case .isolation: isolate(&generator)
        case .flakyLink: flakyLink(&generator)
        case .slowDisk: slowDisk(&generator)
        case .powerLossInSync, .failedSync, .fullDisk, .failedCommit, .bitRot, .transfer,
            .forgetLeader, .reconfiguration, .compaction, .snapshotCrash, .refusedConnections:
            world.inject(fault, &generator)
        default:
            // The operator simulations inject the others.
            false
        }
    }
}

// MARK: - Processes
extension ClusterFaultInjector {
    private func running(_ generator: inout Generator) -> Int? {
        let running = (0..<world.machineCount).filter(world.isRunning)
        // Prefer the leader, where faults are most likely to expose bugs.
        if let leader = world.leader, generator.chance(0.3) { return leader }
        return running.isEmpty ? nil : generator.pick(running)
    }

    private func end(_ generator: inout Generator, tears: [MemoryDisk.TornWriteMode]) -> Bool {
        guard let victim = running(&generator) else { return false }
        world.crash(victim, tear: generator.pick(tears))
        processEnded(victim)
        return true
    }

    private func blackout(_ generator: inout Generator) -> Bool {
        var hasHit = false
        for index in 0..<world.machineCount where world.isRunning(index) {
            world.crash(index, tear: generator.pick([.nothing, .sectors, .bytes]))
            processEnded(index)
            hasHit = true
        }
        return hasHit
    }

    private func pause(_ generator: inout Generator) -> Bool {
        guard let victim = running(&generator) else { return false }
        let pause = generator.within(generator.pick([5...100, 100...2_000, 2_000...8_000]))
        world.stage.pause(victim, for: pause * 1_000)
        world.stage.note(.fault, victim, 10, UInt64(pause)) { "is paused for \(pause)ms" }
        return true
    }

    private func slowDisk(_ generator: inout Generator) -> Bool {
        guard let victim = running(&generator) else { return false }
        let factor = generator.pick([10, 100, 0])
        let time = generator.within(200...5_000)
        if factor == 0 {
            // A stall may last until the faults stop, and sometimes hits every machine.
            let length = time * generator.pick([1, 4, 1_000])
            let victims = generator.chance(0.1) ? Array(0..<world.machineCount) : [victim]
            for victim in victims {
                world.stage.stallDisk(victim, for: length * 1_000)
                world.stage.note(.fault, victim, 11, 0) { "has a stalled disk for \(length)ms" }
            }
            return true
        }
        world.stage.slowDisk(victim, factor: factor, for: time * 1_000)
        world.stage.note(.fault, victim, 11, UInt64(factor)) {
            "has a disk \(factor) times slower for \(time)ms"
        }
        return true
    }
}

// MARK: - Links
extension ClusterFaultInjector {
    private func partition(_ generator: inout Generator, isOneWay: Bool) -> Bool {
        let all = Array(0..<world.machineCount)
        let part = generator.pick([0.2, 0.5])
        let side = all.filter { _ in generator.chance(part) }
        let others = all.filter { !side.contains($0) }
        let time = generator.within(generator.pick([100...1_000, 1_000...10_000]))
        guard !side.isEmpty, !others.isEmpty else { return false }
        var links: [(Int, Int)] = []
        for left in side {
            for right in others {
                links.append((left, right))
                if !isOneWay { links.append((right, left)) }
            }
        }
        cut(links, for: time)
        world.stage.note(.fault, -1, 12, UInt64(side.count), UInt64(time)) {
            let names = side.map { "n\($0 + 1)" }.joined(separator: " ")
            return isOneWay
                ? "one-way partition: messages from \(names) to the rest are dropped for \(time)ms"
                : "partition: \(names) cut off from the rest for \(time)ms"
        }
        return true
    }

    private func isolate(_ generator: inout Generator) -> Bool {
        let direction = generator.below(3)
        let time = generator.within(generator.pick([200...2_000, 2_000...10_000]))
        guard let leader = world.leader, world.machineCount > 1 else { return false }
        var links: [(Int, Int)] = []
        for other in 0..<world.machineCount where other != leader {
            if direction != 0 { links.append((leader, other)) }
            if direction != 1 { links.append((other, leader)) }
        }
        cut(links, for: time)
        world.stage.note(.fault, leader, 13, UInt64(direction), UInt64(time)) {
            let what = ["cannot receive", "cannot send", "cannot send or receive"][direction]
            return "is the leader and \(what) for \(time)ms"
        }
        return true
    }

    private func cut(_ links: [(Int, Int)], for milliseconds: Int) {
        for (from, to) in links { world.cut(from, to) }
        world.stage.plan(in: milliseconds * 1_000) { [unowned self] in
            if schedule.isStopped { return }
            for (from, to) in links { world.join(from, to) }
        }
    }

    private func flakyLink(_ generator: inout Generator) -> Bool {
        let victim = generator.below(world.machineCount)
        let loss = generator.pick([0.2, 0.5, 0.9])
        let time = generator.within(500...8_000)
        world.stage.network.setFlakiness(victim, loss)
        world.stage.note(.fault, victim, 14, UInt64(loss * 10)) {
            "loses some outgoing messages for \(time)ms"
        }
        world.stage.plan(in: time * 1_000) { [unowned self] in
            world.stage.network.setFlakiness(victim, 0)
        }
        return true
    }
}
