package import SeededRandom

/// The discrete-event scheduler under every world. It owns the virtual time, the machines'
/// processes, the network, the violations and the trace.
///
/// A run depends only on its seed: never on a real clock, set or dictionary order, or threads. A
/// world schedules closures, usually for one run of a machine's process. They are dropped if that
/// run has ended, and deferred while the machine is paused.
package final class SimulationScheduler {
    private struct ScheduledEvent {
        let machine: Int
        /// The process run that the event belongs to; negative for any run.
        let run: Int
        let isTick: Bool
        let action: () -> Void
    }

    private struct Process {
        var run = 0
        var pausedUntil = 0
        /// The events that became due while the process was paused.
        var waiting: [ScheduledEvent] = []
        /// The length of this machine's second, in true milliseconds.
        var clock = 1_000
        /// The slowdown of disk accesses until `slowUntil`.
        var diskFactor = 1
        var slowUntil = 0
        /// No disk access completes before this time.
        var stalledUntil = 0
    }

    package let seed: Seed
    package var network: Network
    package var trace: Trace
    package var faultCounts = FaultCounts()
    package private(set) var occasions = Counts<CoverageCounter>()
    package var ignored: [String] = []
    package var generator: Generator

    private var events = EventQueue<ScheduledEvent>()
    private var processes: [Process] = []
    package private(set) var violations: [Violation] = []

    package init(_ seed: Seed, _ network: Network.Options, _ trace: Trace) {
        self.seed = seed
        self.trace = trace
        generator = seed.generator(for: 1)
        self.network = Network(network, seed.generator(for: 2))
    }

    /// Microseconds since the world began.
    package var now: Int { events.now }

    package func addMachine(clock: Int) {
        var process = Process()
        process.clock = clock
        if clock != 1_000 { count(.wrongClock) }
        processes.append(process)
        network.addMachine()
    }

    package func count(_ occasion: CoverageCounter, by number: Int = 1) {
        occasions[occasion] += number
    }

    package func report(_ checker: String, _ text: String) {
        report(Violation(checker, text))
    }

    package func report(_ violation: Violation?) {
        guard let violation, !ignored.contains(violation.checker) else { return }
        violations.append(violation)
        note(.violation, -1) { "VIOLATION \(violation)" }
    }

    package func note(
        _ kind: Trace.Kind,
        _ machine: Int,
        _ first: UInt64 = 0,
        _ second: UInt64 = 0,
        _ third: UInt64 = 0,
        _ text: () -> String
    ) {
        trace.note(kind, at: now, machine, first, second, third, text)
    }
}

// MARK: - Time
extension SimulationScheduler {
    /// Schedules an action that belongs to no machine.
    package func plan(in delay: Int, _ action: @escaping () -> Void) {
        let occurrence = ScheduledEvent(machine: -1, run: -1, isTick: false, action: action)
        events.plan(occurrence, at: now + delay)
    }

    /// Schedules an action for the current run of a machine's process.
    package func plan(
        for machine: Int,
        in delay: Int,
        isTick: Bool = false,
        _ action: @escaping () -> Void
    ) {
        let run = processes[machine].run
        let occurrence = ScheduledEvent(machine: machine, run: run, isTick: isTick, action: action)
        events.plan(occurrence, at: now + delay)
    }

    /// Schedules an action for a machine, even if its process restarts in the meantime.
    package func planArrival(at machine: Int, in delay: Int, _ action: @escaping () -> Void) {
        let occurrence = ScheduledEvent(machine: machine, run: -1, isTick: false, action: action)
        events.plan(occurrence, at: now + delay)
    }

    /// Runs the next event; returns false if there is none.
    package func step() -> Bool {
        guard let next = events.next() else { return false }
        if next.machine >= 0 {
            if next.run >= 0, next.run != processes[next.machine].run { return true }
            if processes[next.machine].pausedUntil > now {
                processes[next.machine].waiting.append(next)
                return true
            }
        }
        next.action()
        return true
    }

    /// Advances time until the condition holds; returns false on timeout.
    package func run(atMost micros: Int, until condition: () -> Bool) -> Bool {
        var isOver = false
        plan(in: micros) { isOver = true }
        while !isOver {
            if condition() { return true }
            guard step() else { return false }
        }
        return condition()
    }
}

// MARK: - Processes
extension SimulationScheduler {
    package func run(of machine: Int) -> Int {
        processes[machine].run
    }

    /// Marks a process start or exit, which cancels the previous run's scheduled actions.
    package func nextRun(of machine: Int) {
        processes[machine].run += 1
        resume(machine)
    }

    package func isPaused(_ machine: Int) -> Bool {
        processes[machine].pausedUntil > now
    }

    /// Pauses a machine's process, deferring its events.
    package func pause(_ machine: Int, for micros: Int) {
        processes[machine].pausedUntil = max(processes[machine].pausedUntil, now + micros)
        plan(in: processes[machine].pausedUntil - now) { [unowned self] in
            if !isPaused(machine) { resume(machine) }
        }
    }

    /// Resumes a paused process. Its deferred messages are delivered before its deferred ticks.
    package func resume(_ machine: Int) {
        processes[machine].pausedUntil = 0
        let waiting = processes[machine].waiting
        processes[machine].waiting = []
        for occurrence in waiting {
            events.plan(occurrence, at: now + (occurrence.isTick ? 1_000 : 0))
        }
    }

    /// The length of this machine's second, in true milliseconds.
    package func clock(of machine: Int) -> Int {
        processes[machine].clock
    }

    /// Converts a duration on this machine's clock to true time.
    package func duration(_ micros: Int, on machine: Int) -> Int {
        micros * processes[machine].clock / 1_000
    }

    package func slowDisk(_ machine: Int, factor: Int, for micros: Int) {
        processes[machine].diskFactor = factor
        processes[machine].slowUntil = now + micros
    }

    package func stallDisk(_ machine: Int, for micros: Int) {
        processes[machine].stalledUntil = now + micros
    }

    package func isDiskStalled(_ machine: Int) -> Bool { processes[machine].stalledUntil > now }

    package func healDisk(_ machine: Int) {
        processes[machine].stalledUntil = 0
        processes[machine].slowUntil = 0
    }

    /// A random latency for one disk access of this machine.
    package func diskDelay(_ range: ClosedRange<Int>, on machine: Int) -> Int {
        let delay = generator.within(range)
        return processes[machine].slowUntil > now
            ? delay * processes[machine].diskFactor + 1_000 : delay
    }
}
