import ArgumentParser
import ClusterAPI
import Operator

/// A kind of resource as users name it: `etcdclusters`, `etcdcluster` or `ec`.
enum ResourceKind: CaseIterable, ExpressibleByArgument {
    case etcdCluster
    case etcdBackup

    private var names: [String] {
        switch self {
        case .etcdCluster: EtcdCluster.names
        case .etcdBackup: EtcdBackup.names
        }
    }

    init?(_ name: String) {
        guard
            let kind = ResourceKind.allCases.first(where: { $0.names.contains(name.lowercased()) })
        else { return nil }
        self = kind
    }

    init?(argument: String) {
        self.init(argument)
    }

    /// The cluster that `NAME`, `KIND NAME` or `KIND/NAME` means.
    static func name(in words: [String]) throws -> String {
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

    /// Throws for a name that no kind has.
    init(checking name: String) throws {
        if let kind = ResourceKind(name) {
            self = kind
            return
        }
        let hint = Suggestion.hint(for: name, among: ResourceKind.allValueStrings)
        throw ValidationError(
            "unknown kind \"\(name)\": expected etcdclusters (ec) or etcdbackups (eb)\(hint)"
        )
    }

    static var allValueStrings: [String] { allCases.flatMap(\.names) }
}

extension Resource {
    fileprivate static var names: [String] { [plural, singular] + shortNames }
}

/// The resources a command is about: `etcdcluster NAME`, `etcdcluster/NAME`, only a kind, or only
/// the name of a cluster.
struct ResourceArguments: ParsableArguments {
    @Argument(help: "etcdclusters (ec), etcdbackups (eb), KIND/NAME, or a cluster name.")
    var kind = "etcdclusters"

    @Argument(help: "The resource name. Default: all of that kind.", completion: .clusterNames)
    var name: String?

    /// One word that is no kind.
    private var isBareName: Bool {
        name == nil && !kind.contains("/") && !kind.isEmpty && ResourceKind(kind) == nil
    }

    /// Throws for what makes no sense. Not while the arguments are read: the value of a mistyped
    /// option would be blamed instead of that.
    func check(in directory: StateDirectory, _ namespace: NamespaceOptions) throws {
        let isCluster =
            isBareName && (try? directory.cluster(namespace.name(kind)).resource()) != nil
        if isCluster { return }
        let parts = kind.split(separator: "/", omittingEmptySubsequences: false)
        let isMistyped = Suggestion.nearest(to: kind, among: ResourceKind.allValueStrings) != nil
        if isBareName, !isMistyped { return }
        _ = try ResourceKind(checking: String(parts[0]))
        guard parts.count <= 2, parts.count == 1 || name == nil, parts.last != "" else {
            throw ValidationError("expected etcdcluster NAME or etcdcluster/NAME")
        }
    }

    /// The name, however it was written; nil for all of the kind.
    var wanted: String? {
        if isBareName { return kind }
        return name ?? kind.split(separator: "/").dropFirst().first.map(String.init)
    }

    /// What `check` has found to be one.
    var wantedKind: ResourceKind {
        ResourceKind(String(kind.prefix { $0 != "/" })) ?? .etcdCluster
    }
}
