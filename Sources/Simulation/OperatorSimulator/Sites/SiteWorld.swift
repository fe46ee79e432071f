import ClusterAPI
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
    /// The run has met a known fault of the operator, after which nothing can be judged.
    private(set) var hasMetKnownFault = false

    init(_ stage: Stage, _ options: Options) {
        self.stage = stage
        self.options = options.sites
        machineOptions = options.operators
        history = History(stage)
    }

    var living: [Site] { sites.filter { !$0.isDestroyed } }
    /// The site that clients write to.
    var primary: Site { living.last { !$0.isStandby } ?? sites[0] }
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

    func addSite(_ spec: SiteSpec, following source: Site? = nil) {
        let name = String(UnicodeScalar(UInt8(ascii: "A") + UInt8(sites.count)))
        let machine = OperatorWorld(stage, stagehand, machineOptions)
        sites.append(Site(name, machine, spec, following: source, in: self))
        machine.delays = 1_000...machineOptions.slowest
        machine.beginBeating()
        machine.startOperator()
    }

    /// Declares a standby like the primary, at a new site.
    func addStandby() {
        let source = primary
        var spec = source.spec
        spec.follows = spec.stores[0]
        spec.stores = options.sharesStore ? [spec.stores[0]] : ["/stores/\(sites.count)"]
        (spec.promotes, spec.restore) = (false, nil)
        for name in spec.users.keys { spec.users[name]?.rewind = nil }
        addSite(spec, following: source)
    }

    func meet(_ known: Occasion, _ text: String) {
        guard !hasMetKnownFault else { return }
        hasMetKnownFault = true
        stage.count(known)
        stage.note(.violation, -1) { "KNOWN FAULT \(known.rawValue): \(text)" }
    }

    /// Ends everything, so that no task is left waiting.
    func close() {
        for site in living { site.destroy() }
        stagehand.close()
    }
}
