import ClusterModel
import SeededRandom
import SimulationKit

/// The member settings in the simulated cluster's spec.
struct DeclaredSettings: Hashable {
    var snapshotCount = 10_000
    /// The heartbeat interval in milliseconds.
    var beat = 100
    /// The election timeout in milliseconds.
    var timeout = 1_000
    /// Whether the spec has a flag that members reject at startup.
    var isNonsense = false
    var harmfulFlag: HarmfulFlag?
    var hasAuth = false
    var isEtcd = false
    /// Whether the quota has room for `OperatorWorld.sizeOfLargeLearner`.
    var hasLargeQuota = false
    /// Whether the spec names an engine that the operator must reject.
    var isRefused = false
    /// The number of rolling restarts requested.
    var restarts = 0
    /// The disks that members are spread over.
    var disks: [String] = []
    /// The base port of the members; 0 lets the operator choose.
    var port = 0
    var address = MachineAddresses.first
    var tls = TLS.off
    /// Whether the spec leaves the mode to the operator, which has to arrive at `tls`.
    var omitsMode = false

    enum TLS: String, CaseIterable {
        case off = "{ mode: Disabled }"
        case on = "{ mode: Auto, caGracePeriod: 20s }"
        case withPlaintext = "{ mode: Auto, caGracePeriod: 20s, client: { allowPlaintext: true } }"
    }

    /// A binary that the operator must reject because its version differs from the spec's.
    static let refused = "etcd-3.7"
    static let allDisks = ["/disk1", "/disk2"]

    /// A flag that members reject at startup.
    static let nonsense = "nonsense"

    mutating func change(_ generator: inout Generator) {
        isNonsense = false
        isRefused = false
        switch generator.below(8) {
        case 0, 1, 2: snapshotCount = generator.within(1...9_999)
        case 3, 4:
            (beat, timeout) = generator.pick([
                (100, 1_000), (10, 100), (500, 5_000), (100, 5_000), (1_000, 10_000),
            ])
        case 5, 6: isNonsense = true
        default:
            switch generator.below(6) {
            case 0: isRefused = true
            case 1: restarts += 1
            case 2: disks = Array(Self.allDisks.prefix(generator.below(3)))
            case 3: port = generator.pick([0, 30_000])
            default: isEtcd.toggle()
            }
        }
    }

    /// The settings as YAML.
    var text: String {
        """
          restartedAt: "\(restarts)"
          engine: \(engine)
          tls: \(omitsMode ? "{ caGracePeriod: 20s }" : tls.rawValue)
          network: { address: \(address), basePort: \(port) }
          storage: { paths: [\(disks.joined(separator: ", "))]\(quota) }
          settings:
            snapshotCount: \(snapshotCount)
            heartbeatInterval: \(beat)ms
            electionTimeout: \(timeout)ms
            extraArgs: { \(extraArgs.joined(separator: ", ")) }
          auth: \(hasAuth ? "{ enabled: true }" : "{}")
        """
    }

    private var quota: String { hasLargeQuota ? ", quota: 9Gi" : "" }

    private var extraArgs: [String] {
        let harmful = harmfulFlag.map { ["\($0.rawValue): \(HarmfulFlag.value)"] } ?? []
        return (isNonsense ? ["\(Self.nonsense): \"1\""] : []) + harmful
    }

    private var engine: String {
        if isRefused {
            return "{ type: etcd, etcd: { binary: /bin/\(Self.refused), version: \"3.5\" } }"
        }
        if isEtcd { return "{ type: etcd, etcd: { binary: /bin/etcd } }" }
        return "{ type: embedded, embedded: { compatibility: \"3.5\" } }"
    }

    /// Whether a process's flags match these settings.
    func isIn(_ flags: [String: String]) -> Bool {
        let client = flags["listen-client-urls"] ?? ""
        let peer = flags["listen-peer-urls"] ?? ""
        guard client.contains("https:") == (tls != .off), client.contains("http:") == (tls != .on),
            peer.hasPrefix("https:") == (tls != .off)
        else { return false }
        return flags["snapshot-count"] == "\(snapshotCount)"
            && flags["heartbeat-interval"] == "\(beat)"
            && flags["election-timeout"] == "\(timeout)"
            && (flags[Self.nonsense] != nil) == isNonsense
            && HarmfulFlag.allCases.allSatisfy {
                (flags[$0.rawValue] == HarmfulFlag.value) == ($0 == harmfulFlag)
            }
            && (flags["compatibility"] == nil) == isEtcd
    }

    /// Whether a member's disk, address, port block and `restartedAt` match these settings.
    func isHome(of member: ClusterRecord.Member) -> Bool {
        (member.disk.map(disks.contains) ?? disks.isEmpty)
            && (port == 0 || member.slot.block == port) && member.slot.address == address
            && member.launch?.restartedAt == "\(restarts)"
    }
}

extension DeclaredSettings {
    /// The settings that a simulation begins with. An adopted cluster has no TLS.
    init(_ options: OperatorOptions) {
        self.init()
        omitsMode = options.usesDefaultTLS
        if omitsMode, options.guests == 0 { tls = .on }
    }
}
