/// The resources declared at a site.
struct SiteSpec {
    static let secondStore = "/stores/second"
    static let keyFile = "/backup.key"

    /// The source of a restore or rewind.
    struct Request {
        let id: String
        let clusterID: UInt64
        let revision: Int64
        /// The backup's name, or nil to request the revision instead.
        let backup: String?
        let askedAt: Int

        fileprivate var text: String {
            let point = backup.map { "from: { backup: \($0) }" } ?? "to: { revision: \(revision) }"
            return "id: \(id), \(point)"
        }
    }

    struct User {
        /// An extra prefix that the user may read, besides the writable one with its name.
        var reads: String?
        var rotation = 0
        var rewind: Request?

        func text(name: String, of cluster: String) -> String {
            let extra = reads.map { ", { prefix: /\($0)/, access: Read }" } ?? ""
            return """
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdUser
                metadata: { name: \(name) }
                spec:
                  cluster: \(cluster)
                  permissions: [{ prefix: /\(name)/, access: ReadWrite }\(extra)]
                  rotatePassword: "\(rotation)"
                  \(rewind.map { "restore: { \($0.text) }" } ?? "# no rewind")

                """
        }

        func permissions(name: String) -> Set<AuthState.Permission> {
            func range(_ prefix: String, _ access: String) -> AuthState.Permission {
                .init(key: "/\(prefix)/", rangeEnd: "/\(prefix)0", access: access)
            }
            return Set([range(name, "ReadWrite")] + (reads.map { [range($0, "Read")] } ?? []))
        }
    }

    var name = "world"
    var replicas: Int
    var minor: Int
    var isContinuous: Bool
    var hasAuthentication: Bool
    /// The backup stores, primary first.
    var stores: [String]
    /// Whether the cluster is scaled to 0.
    var isStopped = false
    var restarts = 0
    var restore: Request?
    var isEncrypted = false
    /// Whether the spec says `Disabled`, instead of omitting the TLS mode.
    var statesPlaintext = false
    /// Whether the spec omits `continuous.enabled` instead of saying true.
    var omitsContinuous = false
    var keepLast = 3
    /// Whether the cluster may bootstrap empty although the store has backups under its name.
    var startsEmpty = false
    /// The name of a standby's source.
    var sourceName = "world"
    /// The stores of a standby's source.
    var follows: [String]?
    /// The timeline that a standby is told to follow.
    var timeline: String?
    var promotes = false
    var stagesAllMembers = false
    var hasSmallQuota = false
    var users: [String: User] = [:]
    /// The declared endpoints of an external etcd.
    var endpoints: [String]?
    var isDefragmented = false

    /// Derived from `restarts`, so that it also changes while seeds are being built.
    private var keepsLeases: Bool { restarts % 2 == 1 }

    func text(ofUser user: String) -> String? { users[user]?.text(name: user, of: name) }

    var text: String {
        func store(_ path: String) -> String { "store: { file: { path: \(path) } }" }
        let base = restore?.backup == nil ? ", from: { backup: latest }" : ""
        let request = restore.map { "{ \($0.text)\(base), allowOldUsers: true }" }
        let standby = follows.map { stores in
            var fields = ["cluster: \(sourceName)", store(stores[0]), "promote: \(promotes)"]
            if stores.count > 1 { fields.append("secondary: { \(store(stores[1])) }") }
            if stagesAllMembers { fields.append("allMembers: true") }
            if let timeline { fields.append("timeline: \"\(timeline)\"") }
            return "{ \(fields.joined(separator: ", ")) }"
        }
        let quota = hasSmallQuota ? "\n  storage: { quota: 16Mi }" : ""
        let head = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: { name: \(name) }
            spec:
            """
        let enabled: String = isContinuous && omitsContinuous ? "" : "enabled: \(isContinuous), "
        let backup = """
              backup:
                schedule: "*/4 * * * *"
                \(store(stores[0]))
                \(stores.count > 1 ? "secondary: { \(store(stores[1])) }" : "# one store")
                continuous: { \(enabled)flushInterval: 10s }
                retention: { policy: KeepLast, keepLast: \(keepLast) }
                \(isEncrypted ? "encryption: { keyFile: \(Self.keyFile) }" : "# no encryption")
            """
        if let endpoints {
            let schedule = #"{ defragment: { schedule: "*/3 * * * *" } }"#
            let upkeep = isDefragmented ? "  maintenance: \(schedule)\n" : ""
            return "\(head)\n  external: { endpoints: \(endpoints) }\n\(backup)\n\(upkeep)"
        }
        return """
            \(head)
              replicas: \(isStopped ? 0 : replicas)
              restartedAt: "\(restarts)"
              engine: { type: embedded, embedded: { compatibility: "3.\(minor)" } }
              auth: { enabled: \(hasAuthentication) }\(quota)
              tls: { \(statesPlaintext ? "mode: Disabled" : "") }
              healing:
                \(keepsLeases ? "leases: Keep" : "# leases are revoked")
                quorumLoss: { after: 10s, policy: AcceptLoss }
                dataLoss: { after: 10s, policy: \(startsEmpty ? "Never" : "AcceptLoss") }
            \(backup)
              \(request.map { "restore: \($0)" } ?? "# no restore")
              \(standby.map { "standby: \($0)" } ?? "# no standby")

            """
    }
}
