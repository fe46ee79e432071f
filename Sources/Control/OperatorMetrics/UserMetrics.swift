import ClusterAPI
import Prometheus

enum UserMetrics {
    static func write(_ users: [UserResource], to out: inout Exposition) {
        func gauge(
            _ name: String,
            _ help: String,
            _ samples: (UserResource) -> [(value: Int64?, range: String?)]
        ) {
            out.begin("etcd_operator_user_\(name)", .gauge, help)
            for user in users {
                let owner = [
                    ("namespace", user.cluster.namespace), ("cluster", user.cluster.name),
                    ("user", user.metadata.name),
                ]
                for case (let value?, let range) in samples(user) {
                    out.add(
                        value,
                        owner + (range.map { [("range", ClusterMetrics.visible($0))] } ?? [])
                    )
                }
            }
        }
        gauge("ready", "Whether the user is as declared (1) or not (0).") { user in
            [(user.status?.ready.map { $0.status == .true ? 1 : 0 }, nil)]
        }
        gauge("bytes", "Size of the current keys and values that the user may write.") { user in
            [(user.status?.usage?.bytes, nil)]
        }
        gauge("soft_limit_bytes", "The user's spec.softLimit.") {
            [($0.spec.softLimit?.bytes, nil)]
        }
        gauge("range_keys", "Number of keys in each range that the user may write.") { user in
            user.status?.usage?.ranges.map { ($0.keys, $0.range) } ?? []
        }
        gauge("range_bytes", "Size of the current keys and values in each such range.") { user in
            user.status?.usage?.ranges.map { ($0.bytes, $0.range) } ?? []
        }
    }
}
