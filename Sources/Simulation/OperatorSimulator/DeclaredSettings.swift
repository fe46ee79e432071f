import Planning
import SeededRandom
import SimulationKit

/// What the world's spec says of how members are launched.
struct DeclaredSettings: Hashable {
    var snapshotCount = 10_000
    /// Milliseconds.
    var beat = 100
    /// Milliseconds.
    var timeout = 1_000
    /// With a flag that no member knows.
    var isNonsense = false
    var isEtcd = false
    /// With an engine that no cluster of this world may have.
    var isRefused = false
    /// How often a restart of all members was asked for.
    var restarts = 0
    /// The disks that members are spread over.
    var disks: [String] = []
    /// The first of the ports that members listen on; 0: whatever the operator chooses.
    var port = 0
    var tls = TLS.off

    enum TLS: String, CaseIterable {
        case off = "{}"
        case on = "{ mode: Auto, caGracePeriod: 20s }"
        case withPlaintext = "{ mode: Auto, caGracePeriod: 20s, client: { allowPlaintext: true } }"
    }

    /// The engine that no cluster may have: it is not of the version that the spec says.
    static let refused = "etcd-3.7"
    static let allDisks = ["/disk1", "/disk2"]

    /// The flag that no member knows.
    static let nonsense = "nonsense"

    /// What somebody makes of it.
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

    /// The lines of the spec.
    var text: String {
        """
          restartedAt: "\(restarts)"
          engine: \(engine)
          tls: \(tls.rawValue)
          network: { basePort: \(port) }
          storage: { paths: [\(disks.joined(separator: ", "))] }
          settings:
            snapshotCount: \(snapshotCount)
            heartbeatInterval: \(beat)ms
            electionTimeout: \(timeout)ms
            extraArgs: \(isNonsense ? "{ \(Self.nonsense): \"1\" }" : "{}")
        """
    }

    private var engine: String {
        if isRefused {
            return "{ type: etcd, etcd: { binary: /bin/\(Self.refused), version: \"3.5\" } }"
        }
        if isEtcd { return "{ type: etcd, etcd: { binary: /bin/etcd } }" }
        return "{ type: embedded, embedded: { compatibility: \"3.5\" } }"
    }

    /// A process was started with this.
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
            && (flags["compatibility"] == nil) == isEtcd
    }

    /// A member is where it should be.
    func isHome(of member: ClusterRecord.Member) -> Bool {
        (member.disk.map(disks.contains) ?? disks.isEmpty)
            && (port == 0 || member.slot.block == port)
            && member.launch?.restartedAt == "\(restarts)"
    }
}
