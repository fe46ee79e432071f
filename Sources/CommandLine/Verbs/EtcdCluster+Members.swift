package import ClusterAPI
import ClusterModel

extension MemberStatus {
    /// For one of `ClusterHandle.displacedMembers`.
    package var displacement: String { "another server, not \(name), responds at \(clientURL)" }
}

extension EtcdCluster {
    /// The error for a command that needs a running member and finds none.
    var noRunningMember: CommandFailure {
        guard status?.phase == Plan.Phase.standby.rawValue else {
            return CommandFailure(
                .failed,
                "\(name.argument) has no running member",
                remedy: "run `etcd-operator plan \(name.argument)` to see why"
            )
        }
        return CommandFailure(
            .failed,
            "\(name.argument) is a standby, which serves no clients until it is promoted",
            remedy: "run this command on its source"
        )
    }

    package func member(named member: String) throws -> MemberStatus {
        let members = status?.members ?? []
        if let found = members.first(where: { $0.name == member }) { return found }
        let names = members.map(\.name).joined(separator: ", ")
        throw CommandFailure(
            .notFound,
            "\(name.name) has no member \(member)",
            remedy: names.isEmpty ? "" : "specify one of \(names)"
        )
    }

    /// The client URLs. Throws if there are none yet.
    package func publishedEndpoints() throws -> [String] {
        if let endpoints = status?.endpoints, !endpoints.isEmpty { return endpoints }
        if let external = spec.external { return external.endpoints }
        throw CommandFailure(
            .failed,
            "\(name.argument) has no endpoints yet: its phase is \(status?.phase ?? "Pending")",
            remedy: "run `etcd-operator plan \(name.argument)` to see why"
        )
    }
}
