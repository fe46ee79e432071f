import Adapters
import ClusterAPI
import ClusterModel

extension EtcdCluster: Printable {
    package static func headings(wide: Bool) -> [String] {
        let basic = [
            "NAME", "READY", "STATUS", "LEADER", "REVISION", "DB SIZE", "VERSION", "ENGINE",
        ]
        return basic + (wide ? ["CLUSTER ID", "ENDPOINTS", "BACKUP", "BACKUP AGE"] : ["BACKUP"])
    }

    package func cells(wide: Bool) -> [String] {
        let engine =
            switch spec.engine {
            case .embedded: "embedded"
            case .etcd(_, let binary, let image): wide ? image ?? binary : "etcd"
            }
        let revision: String? = status?.revision.map { "\($0)" }
        let size: String? = status?.dbSize.map {
            Quantity(bytes: $0).rounded.replacing(" ", with: "")
        }
        let reported: [String?] = [status?.leader, revision, size, status?.version]
        var basic = [metadata.name, readiness, standing]
        basic += reported.map { $0 ?? "" }
        basic.append(spec.isExternal ? "external" : engine)
        let backup = status?.backupStanding ?? ""
        guard wide else { return basic + [backup] }
        let endpoints = status?.endpoints.joined(separator: ",") ?? ""
        let age: String? = status?.backup?.time.map { wallNow().since($0).ageText }
        return basic + [status?.clusterID ?? "", endpoints, backup, age ?? ""]
    }

    package var namespace: String { metadata.namespace }

    package var reference: String { "etcdcluster/\(metadata.name)" }

    /// The phase, with the reason for any problem: `Running,SpecRejected`, `Recovering,NoQuorum`.
    /// For an external etcd, `External` takes the place of `Running`.
    var standing: String {
        if spec.isExternal { return externalStanding }
        guard let status else { return "Pending" }
        let phase = ClusterModel.Plan.Phase(rawValue: status.phase)
        guard [.running, .recovering, .scaling, .rollingOut].contains(phase) else {
            return status.phase
        }
        let quorum = status.condition(.quorumHealthy)
        if let quorum, quorum.status == .false { return "\(status.phase),\(quorum.reason)" }
        guard phase == .running, let ready = status.condition(.ready), ready.status == .false,
            ready.reason != status.phase
        else { return status.phase }
        return "\(status.phase),\(ready.reason)"
    }

    private var externalStanding: String {
        let phase = status?.phase ?? "Pending"
        guard phase == ClusterModel.Plan.Phase.running.rawValue else { return "External,\(phase)" }
        guard let ready = status?.condition(.ready), ready.status == .false else {
            return "External"
        }
        return "External,\(ready.reason)"
    }

    /// Ready and desired members, such as `2/3`.
    var readiness: String { "\(status?.readyReplicas ?? 0)/\(expectedMembers)" }
}
