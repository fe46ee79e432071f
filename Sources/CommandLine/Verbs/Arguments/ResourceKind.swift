import ArgumentParser
import ClusterAPI

/// A kind of resource as users name it: `etcdclusters`, `etcdcluster` or `ec`, optionally followed
/// by the API group, as in `etcdclusters.etcd-operator.dev`.
package enum ResourceKind: CaseIterable, ExpressibleByArgument {
    case etcdCluster
    case etcdBackup
    case etcdUser

    private var names: [String] {
        switch self {
        case .etcdCluster: EtcdCluster.names
        case .etcdBackup: EtcdBackup.names
        case .etcdUser: UserResource.names
        }
    }

    package init?(_ name: String) {
        let lowered = name.lowercased()
        let bare = String(lowered.prefix { $0 != "." })
        let group = EtcdCluster.group
        let spellings = [bare, "\(bare).\(group)", "\(bare).\(EtcdCluster.version).\(group)"]
        guard spellings.contains(lowered),
            let kind = ResourceKind.allCases.first(where: { $0.names.contains(bare) })
        else { return nil }
        self = kind
    }

    package init?(argument: String) {
        self.init(argument)
    }

    /// The cluster that `NAME`, `KIND NAME` or `KIND/NAME` means.
    package static func name(in words: [String]) throws -> String {
        let parts =
            words.count == 1
            ? words[0].split(separator: "/", omittingEmptySubsequences: false).map(String.init)
            : words
        switch parts.count {
        case 1 where !parts[0].isEmpty: return parts[0]
        case 2 where !parts[1].isEmpty:
            if try ResourceKind(checking: parts[0]) == .etcdCluster { return parts[1] }
            throw ValidationError("this command accepts only etcdclusters (ec), not \(parts[0])")
        default: throw ValidationError("expected one NAME, etcdcluster NAME or etcdcluster/NAME")
        }
    }

    package init(checking name: String) throws {
        if let kind = ResourceKind(name) {
            self = kind
            return
        }
        let hint = Suggestion.hint(for: name, among: ResourceKind.allValueStrings)
        throw ValidationError(
            "unknown kind \"\(name)\": expected etcdclusters (ec), etcdbackups (eb) or "
                + "etcdusers (eu)\(hint)"
        )
    }

    package static var allValueStrings: [String] { allCases.flatMap(\.names) }
}

extension Resource {
    fileprivate static var names: [String] { [plural, singular] + shortNames }
}
