package import SeededRandom

/// The parameters of a run, all derived from its seed.
package struct Options: Sendable {
    /// The world to simulate.
    package enum Kind: String, Sendable, CaseIterable {
        /// Full members: Raft, WAL, keyspace and membership.
        case members
        /// Raft alone, including features that members do not use: joint consensus, Raft snapshots
        /// and lease-based reads.
        case core
        /// The operator with simulated members. Runs only on request.
        case operators
        /// The operator and its agents on a simulated Kubernetes. Runs only on request.
        case kubernetes
        /// Operators that share backup stores, with standbys and users. Runs only on request.
        case sites

        package var runsOperator: Bool { self != .members && self != .core }

        /// The faults that the world can inject.
        package var faults: [Fault] {
            switch self {
            case .members: Fault.ofMembers + [.refusedConnections]
            case .core: Fault.ofMembers
            case .operators: Fault.ofOperators
            case .kubernetes: Fault.ofKubernetes
            case .sites: Fault.ofSites + Fault.ofExternal
            }
        }

        package var occasions: [CoverageCounter] {
            switch self {
            case .members, .core: CoverageCounter.ofMembers
            case .operators: CoverageCounter.ofOperators
            case .kubernetes: CoverageCounter.ofKubernetes
            case .sites: CoverageCounter.ofSites
            }
        }
    }

    package var kind: Kind
    package var clients: Int
    package var keys: Int
    /// The number of watch clients.
    package var observers = 0
    /// The number of lease clients.
    package var holders = 0
    /// The longest pause of a client between two operations, in milliseconds.
    package var thinking: Int
    /// How long faults are injected, in milliseconds.
    package var duration: Int
    package var faults = FaultRates()
    /// How long a terminated process stays down, in milliseconds.
    package var downtime = 100...3_000
    /// Checkers to ignore, for example to verify that another one finds the same bug.
    package var ignored: [String] = []
    package var world = WorldOptions()
    package var core = CoreOptions()
    package var operators = OperatorOptions()
    package var kubernetes = KubernetesOptions()
    package var sites = SiteOptions()
}

// MARK: - Swarm
extension Options {
    /// Derives the options from a seed, including which faults are enabled and how often they
    /// occur.
    package static func swarm(_ seed: Seed, kind: Kind? = nil) -> Options {
        var generator = seed.generator(for: 0)
        let drawn: Kind = generator.chance(0.4) ? .core : .members
        var options = Options(
            kind: kind ?? drawn,
            clients: generator.pick([1, 3, 8, 16]),
            keys: generator.pick([1, 2, 5, 20]),
            thinking: generator.pick([5, 20, 20, 100, 400]),
            duration: generator.within(4_000...30_000)
        )
        options.downtime = generator.pick([
            1...30, 20...500, 100...3_000, 1_000...10_000,
        ])
        // Limit the client load, which would otherwise dominate the run time.
        options.thinking = max(options.thinking, 3 * options.clients)
        options.drawFaults(&generator)
        options.drawWorld(&generator)
        options.core = CoreOptions.swarm(&generator)
        options.drawWatchesAndLeases(seed)
        if options.kind == .members { options.drawRefusals(seed) }
        if options.kind == .members { options.drawLog(seed) }
        if options.kind == .operators { options.drawOperators(seed) }
        if options.kind == .kubernetes { options.drawKubernetes(seed) }
        if options.kind == .sites { options.drawSites(seed) }
        return options
    }

    private mutating func drawFaults(_ generator: inout Generator) {
        for fault in Fault.ofMembers {
            let isOn = generator.chance(Self.chance(of: fault))
            let interval = generator.pick([1_000, 4_000, 15_000])
            if isOn { faults[fault] = interval }
        }
    }

    /// Faults that matter only in combination with others are enabled more often.
    private static func chance(of fault: Fault) -> Double {
        switch fault {
        case .snapshotCrash: 0.7
        case .reconfiguration: 0.5
        default: 0.35
        }
    }

    /// Uses a separate generator to keep the other draws of existing seeds unchanged.
    private mutating func drawWatchesAndLeases(_ seed: Seed) {
        var generator = seed.generator(for: 5)
        observers = generator.pick([0, 1, 2, 4])
        world.watchBytes = generator.pick([300, 2_000, 1 << 20])
        world.watchRows = generator.pick([1, 4, 30, 1_000])
        world.watchReport = generator.pick([100, 700, 5_000])
        holders = generator.pick([0, 1, 2, 4])
        world.checkpointSeconds = generator.pick([nil, nil, 1, 2])
    }

    private mutating func drawRefusals(_ seed: Seed) {
        var generator = seed.generator(for: 7)
        faults[.refusedConnections] = generator.pick([0, 0, 1_000, 4_000])
    }

    private mutating func drawLog(_ seed: Seed) {
        var generator = seed.generator(for: 41)
        world.logMemoryBytes = generator.pick([0, 2 << 10, world.logMemoryBytes])
        world.laggardPercent = generator.pick([0, 0, 0, 100])
        world.transferTime = generator.pick([0, 0, 500, 3_000])
        world.prefetchTime = generator.pick([0, 0, 2, 30])
        world.reclaimsPerCommit = generator.pick([0, 0, 500, 10_000])
        world.indexBytes = generator.pick([.max, .max, .max, .max, 8 << 10])
    }

    private mutating func drawOperators(_ seed: Seed) {
        var generator = seed.generator(for: 6)
        duration = 1_000 * generator.within(120...1_800)
        operators = OperatorOptions.swarm(&generator)
        operators.reclaimsSpace = seed.value.isMultiple(of: 2)
        faults = FaultRates()
        for fault in Fault.ofOperators {
            // The aftermath of these faults blocks other faults.
            let rare: [Fault] = [
                .outsideAddition, .corruptAlarm, .lostStamp, .tls, .newAddress, .lockout,
                .absentData,
            ]
            let isRare = rare.contains(fault)
            let isOn = generator.chance(isRare ? 0.15 : 0.35)
            let interval = generator.pick([20_000, 90_000, 400_000])
            if isOn { faults[fault] = interval }
        }
    }

    private mutating func drawWorld(_ generator: inout Generator) {
        world.members = generator.pick([1, 2, 3, 3, 3, 4, 5, 5, 6, 7])
        world.tick = generator.pick([20, 50, 100])
        let drift = generator.pick([0, 0, 50, 200])
        world.clocks = (0..<16).map { _ in generator.within((1_000 - drift)...(1_000 + drift)) }
        world.network.delay = generator.pick([50...500, 500...5_000, 100...30_000])
        world.network.loss = generator.pick([0, 0, 0.01, 0.1])
        world.network.duplication = generator.pick([0, 0, 0.05])
        world.network.lateness = generator.pick([0, 0, 0.01])
        world.network.reorders = generator.chance(0.5)
        world.syncDelay = 0...generator.pick([1, 10, 60])
        world.backendDelay = 1...generator.pick([5, 200])
        world.backendInterval = generator.pick([10, 100, 700])
        world.pendingBytes = generator.pick([world.pendingBytes, 64 << 10])
        world.segmentSize = generator.pick([2 << 10, 16 << 10])
        world.entriesPerTurn = generator.pick([1, 3, 1_000])
        if generator.chance(0.75) {
            world.snapshotCount = generator.pick([5, 20, 100])
            world.catchUpEntries = generator.pick([1, 10, 50])
            world.catchUpBytes = 0
        }
        world.laggardBytes = generator.pick([1 << 10, 4 << 10, 20 << 10, 256 << 20])
        world.pieceBytes = generator.pick([4 << 10, 32 << 10, 128 << 10])
        world.preVote = generator.chance(0.8)
        world.strictReconfigCheck = generator.chance(0.5)
    }
}

// MARK: - Overrides
/// Changes to a seed's options, made by the user or the shrinker.
package struct Overrides: Hashable, Sendable {
    package var kind: Options.Kind?
    /// Replaces what the seed draws; see `Options.stored`.
    package var stored: String?
    package var members: Int?
    package var clients: Int?
    package var observers: Int?
    package var holders: Int?
    package var duration: Int?
    package var without: [Fault] = []
    package var bugs: InjectedBugs = []
    package var mistake: OperatorBug?
    package var kubernetesBug: KubernetesBug?
    package var siteBug: SiteBug?
    package var ignored: [String] = []

    package init() {}

    package func applied(to seed: Seed) -> Options {
        var options = Options.swarm(seed, kind: kind)
        if let stored, let word = options.load(stored) { fatalError("invalid option \(word)") }
        if let members {
            options.world.members = members
            options.operators.replicas = members
            options.kubernetes.replicas = members
        }
        if let clients { options.clients = clients }
        if let observers { options.observers = observers }
        if let holders { options.holders = holders }
        if let duration { options.duration = min(duration, options.duration) }
        if let kubernetesBug { options.inject(kubernetesBug) }
        if let siteBug { options.inject(siteBug) }
        if mistake == .dropsAbsentData { options.faults[.absentData] = 90_000 }
        for fault in without { options.faults[fault] = 0 }
        options.world.bugs = bugs
        options.operators.mistake = mistake
        options.ignored = ignored
        return options
    }

    /// The equivalent arguments of `simulate`.
    package var arguments: [String] {
        var words: [String] = []
        if let kind { words += ["--world", kind.rawValue] }
        if let stored { words += ["--options", "'\(stored)'"] }
        if let members { words += ["--members", "\(members)"] }
        if let clients { words += ["--clients", "\(clients)"] }
        if let observers { words += ["--observers", "\(observers)"] }
        if let holders { words += ["--holders", "\(holders)"] }
        if let duration { words += ["--duration", "\(duration)"] }
        for fault in without { words += ["--without", fault.rawValue] }
        for (name, bug) in InjectedBugs.all where bugs.contains(bug) { words += ["--bug", name] }
        if let mistake { words += ["--bug", mistake.rawValue] }
        if let kubernetesBug { words += ["--bug", kubernetesBug.rawValue] }
        if let siteBug { words += ["--bug", siteBug.rawValue] }
        for checker in ignored { words += ["--ignore", "'\(checker)'"] }
        return words
    }
}

extension Options: CustomStringConvertible {
    /// All options, for debugging a violation.
    package var description: String {
        if kind.runsOperator {
            var setup: String = kind == .kubernetes ? "\(kubernetes)" : "\(operators)"
            if kind == .sites { setup += ", \(sites)" }
            let active = faults.active.map { "\($0.rawValue) about every \(faults[$0] / 1_000)s" }
            let head = ["world \(kind.rawValue): \(setup)", "faults for \(duration)ms"]
            return (head + active + ["--options '\(stored ?? "")'"]).joined(separator: "\n")
        }
        var lines = [
            "world \(kind.rawValue): \(world.members) members, \(clients) clients on \(keys) keys,"
                + " \(observers) observers (watch clients), \(holders) lease holders",
            "faults for \(duration)ms, downtime \(downtime)ms, think time \(thinking)ms",
            "tick \(world.tick)ms, clocks \(Array(world.clocks.prefix(world.members)))",
            "WAL sync \(world.syncDelay)ms, at most \(world.pendingBytes) bytes pending",
            "network \(world.network.summary)",
        ]
        for fault in faults.active {
            lines.append("\(fault.rawValue) about every \(faults[fault])ms")
        }
        lines.append(kind == .members ? world.summary : core.summary)
        return lines.joined(separator: "\n")
    }
}

extension Network.Options {
    fileprivate var summary: String {
        "delay \(delay)µs, loss \(loss), duplication \(duplication), late \(lateness),"
            + " reorders \(reorders)"
    }
}

extension WorldOptions {
    fileprivate var summary: String {
        let parts = [
            "backend commit every \(backendInterval)ms taking \(backendDelay)ms",
            "WAL segments of \(segmentSize) bytes",
            "Raft log compacted every \(snapshotCount) entries keeping \(catchUpEntries)",
            "\(laggardBytes) bytes of log kept for slow followers",
            "or \(laggardPercent)% of the database, \(logMemoryBytes) bytes of it in memory",
            "snapshot chunks of \(pieceBytes) bytes, transfers slowed by \(transferTime)ms",
            "\(entriesPerTurn) entries per loop iteration, prefetches of \(prefetchTime)ms",
            "watch buffer of \(watchBytes) bytes, watch catch-up in batches of \(watchRows) rows",
            "watch progress every \(watchReport)ms",
            "lease checkpoints " + (checkpointSeconds.map { "every \($0)s" } ?? "off"),
            "\(reclaimsPerCommit) bytes reclaimed per commit, index of at most \(indexBytes) bytes",
            "pre-vote \(preVote)",
            "strict reconfig check \(strictReconfigCheck)",
        ]
        return parts.joined(separator: ", ")
    }
}
