import ClusterAPI
import SeededRandom
import SimulationKit

/// Machines that each run an operator and one cluster, and share backup stores.
final class SiteWorld: @unchecked Sendable {  // because one thread drives the world
    let stage: Stage
    let stagehand = Stagehand()
    let options: SiteOptions
    let history: History
    private let machineOptions: OperatorOptions
    private var buckets: [String: Bucket] = [:]
    /// Destroyed sites stay here, because pending events refer to them.
    private(set) var sites: [Site] = []

    init(_ stage: Stage, _ options: Options) {
        self.stage = stage
        self.options = options.sites
        machineOptions = options.operators
        history = History(stage)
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

    static func wallTime(_ micros: Int) -> Timestamp {
        Timestamp(seconds: 1_800_000_000).advanced(by: .microseconds(micros))
    }

    static func micros(_ time: Timestamp) -> Int { Int(time.since(wallTime(0)) / .microseconds(1)) }

    @discardableResult
    func addSite(_ spec: SiteSpec, following source: Site? = nil) -> Site {
        let name = String(UnicodeScalar(UInt8(ascii: "A") + UInt8(sites.count)))
        let machine = OperatorWorld(stage, stagehand, machineOptions)
        sites.append(Site(name, machine, spec, following: source, in: self))
        machine.delays = 1_000...machineOptions.slowest
        machine.beginBeating()
        machine.startOperator()
        return sites[sites.count - 1]
    }

    /// Declares a standby like the primary, at a new site. Its user may forget an application.
    func addStandby() {
        let source = primary
        var spec = source.spec
        (spec.follows, spec.timeline) = (spec.stores, nil)
        spec.stores = options.sharesStore ? [spec.stores[0]] : ["/stores/\(sites.count)"]
        (spec.promotes, spec.restore) = (false, nil)
        for name in spec.users.keys { spec.users[name]?.rewind = nil }
        if stage.generator.chance(0.5) { spec.users["ann"] = nil }
        addSite(spec, following: source)
    }

    /// Ends everything, so that no task is left waiting.
    func close() {
        for site in living { site.destroy() }
        stagehand.close()
    }
}
