import SeededRandom
import SimulationKit

/// Machines that each run an operator and one cluster, and share backup stores.
final class SiteWorld: @unchecked Sendable {  // because one thread drives the world
    let stage: SimulationScheduler
    let taskExecutor = DeterministicExecutor()
    let options: SiteOptions
    let history: History
    private let machineOptions: OperatorOptions
    private(set) var buckets: [String: Bucket] = [:]
    /// Destroyed sites stay here, because pending events refer to them.
    private(set) var sites: [Site] = []
    /// The names of the backups and segments with writes that a revert has undone.
    var abandonedObjects: Set<String> = []
    /// The cluster ID that first saved data in each timeline's directory, by its path.
    var authors: [String: String] = [:]
    var hibernation: Hibernation?
    /// For each new second standby, in microseconds.
    var replicaDelay: Int
    private(set) var writes = 0
    /// How often `passDay` was called.
    private(set) var day = 0
    /// Generates clock skews; nil if all clocks start at the true time.
    private var skews: Generator?

    init(_ stage: SimulationScheduler, _ options: Options) {
        self.stage = stage
        self.options = options.sites
        machineOptions = options.operators
        replicaDelay = options.sites.replicaDelay * 1_000_000
        history = History(stage)
        skews = options.faults[.clockSkew] > 0 ? stage.seed.generator(for: 10) : nil
    }

    var living: [Site] { sites.filter { !$0.isDestroyed } }
    /// The site that clients write to. It is destroyed while its standby awaits the promotion.
    var primary: Site { sites.last { !$0.isStandby && !$0.isRival } ?? sites[0] }
    var rival: Site? { living.first(where: \.isRival) }
    var standby: Site? { living.first(where: \.isStandby) }

    func bucket(_ path: String) -> Bucket {
        let bucket = buckets[path] ?? Bucket(path, in: self)
        buckets[path] = bucket
        return bucket
    }

    /// A random clock skew for a new site or store.
    func drawSkew() -> Duration { .seconds(skews?.within(-14_400...14_400) ?? 0) }

    /// Advances every wall clock by a day, and by more than two clocks can differ.
    func passDay() {
        day += 1
        stage.note(.phase, -1) { "--- day \(day)" }
        let step = Duration.seconds(33 * 3600)
        for site in sites { site.stepClock(by: step) }
        for bucket in buckets.values { bucket.wallOffset += step }
    }

    /// Writes or deletes a key under a user's prefix. No value is written twice.
    func write(to site: Site, _ client: inout Generator) {
        let user = client.pick(Self.userNames)
        guard let leader = site.leader, !site.isRewinding(user) else { return }
        writes += 1
        if options.bug == .dropsLastWrites, site.spec.isStopped {
            site.timeline?.acknowledgements.append((leader.story.revision + 1, stage.now))
            return
        }
        let key = "/\(user)/\(client.below(4))"
        let deletes = leader.story.store[key] != nil && client.chance(0.2)
        let command: Command = deletes ? .delete(key: key) : .put(key: key, value: "v\(writes)")
        if site.machine.propose(command, to: leader) {
            site.timeline?.acknowledgements.append((leader.story.revision, stage.now))
            site.machine.note(.commit, "revision \(leader.story.revision) is acknowledged")
        }
        history.observe(leader)
    }

    /// The site whose cluster has run a timeline.
    func owner(of timelineName: String?) -> Site? {
        sites.first { site in site.timelines.contains { $0.timelineName == timelineName } }
    }

    @discardableResult
    func addSite(_ spec: SiteSpec, following source: Site? = nil) -> Site {
        let name = String(UnicodeScalar(UInt8(ascii: "A") + UInt8(sites.count)))
        let machine = OperatorWorld(stage, taskExecutor, machineOptions, cluster: spec.name)
        sites.append(Site(name, machine, spec, following: source, in: self))
        machine.delays = 1_000...machineOptions.slowest
        machine.startTicking()
        machine.startOperator()
        return sites[sites.count - 1]
    }

    /// Declares a standby of the primary at a new site, sometimes omitting one of its users.
    func addStandby() {
        let source = primary
        var spec = source.spec
        (spec.follows, spec.timeline, spec.endpoints) = (spec.stores, nil, nil)
        (spec.sourceName, spec.statesPlaintext) = (spec.name, false)
        if options.hasOwnNames { spec.name = "site\(sites.count)x" }
        spec.stores = options.sharesStore ? [spec.stores[0]] : ["/stores/\(sites.count)"]
        (spec.promotes, spec.restore, spec.isStopped) = (false, nil, false)
        for name in spec.users.keys { spec.users[name]?.rewind = nil }
        if stage.generator.chance(0.5) { spec.users["ann"] = nil }
        if rival?.spec.startsEmpty == true { stage.count(.standbyBegunBesideEmptyCluster) }
        let isSecond = standby != nil
        let site = addSite(spec, following: source)
        if isSecond { site.replicaDelay = replicaDelay }
    }

    /// Runs until the condition holds, which is tested every five seconds.
    func run(for seconds: Int, until condition: () -> Bool = { false }) {
        var next = 0
        _ = stage.run(atMost: seconds * 1_000_000) {
            taskExecutor.drain()
            if stage.isViolated || stage.now < next { return stage.isViolated }
            next = stage.now + 5_000_000
            return condition()
        }
    }

    /// Ends everything, so that no task is left waiting.
    func close() {
        for site in living { site.destroy() }
        taskExecutor.close()
    }
}
