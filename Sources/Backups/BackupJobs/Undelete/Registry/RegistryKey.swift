/// The key of a Kubernetes object: `/registry/[GROUP/]RESOURCE/[NAMESPACE/]NAME`.
package struct RegistryKey: Hashable, Sendable, CustomStringConvertible {
    static let prefix = "/registry/"
    static let definitions = "customresourcedefinitions.apiextensions.k8s.io"
    /// The resources that are stored under another name.
    private static let directories = [
        "services": "services/specs", "endpoints": "services/endpoints", "nodes": "minions",
        "replicationcontrollers": "controllers", "ingresses": "ingress",
    ]

    /// The plural, followed by a dot and the group if the key has one.
    package let resource: String
    package let namespace: String?
    package let name: String

    private init?(_ resource: String, _ parts: [String]) {
        guard let name = parts.last, parts.count <= 2, !parts.contains("") else { return nil }
        self.resource = resource
        self.name = name
        namespace = parts.count == 2 ? parts[0] : nil
    }

    /// Nil if the key is not an object's.
    package init?(path: String) {
        guard path.hasPrefix(Self.prefix) else { return nil }
        var parts = Self.parts(of: String(path.dropFirst(Self.prefix.count)))
        guard parts.count >= 2 else { return nil }
        var stored = parts.removeFirst()
        // A group always has a dot, and a resource never.
        if stored.contains(".") {
            stored = parts.removeFirst() + "." + stored
        } else if stored == "services" {
            stored += "/" + parts.removeFirst()
        }
        let renamed: String? = Self.directories.first(where: { $0.value == stored })?.key
        self.init(renamed ?? stored, parts)
    }

    /// - Parameter name: `NAME` or `NAMESPACE/NAME`.
    package init?(resource: String, name: String) { self.init(resource, Self.parts(of: name)) }

    private static func parts(of text: String) -> [String] {
        text.split(separator: "/", omittingEmptySubsequences: false).map { String($0) }
    }

    /// The prefix of the keys of a resource's objects.
    package static func directory(of resource: String) -> String {
        let grouped = resource.split(separator: ".", maxSplits: 1).reversed().joined(separator: "/")
        return "\(prefix)\(directories[resource] ?? grouped)/"
    }

    package var path: String { Self.directory(of: resource) + qualifiedName }

    package var qualifiedName: String { namespace.map { "\($0)/\(name)" } ?? name }

    package var description: String { "\(resource) \(qualifiedName)" }

    var isNamespace: Bool { resource == "namespaces" }

    var isVolume: Bool { resource == "persistentvolumes" }

    /// Whether this is a namespace or a CRD, whose deletion first deletes its objects.
    var isContainer: Bool { isNamespace || resource == Self.definitions }

    /// Whether Kubernetes alone creates and deletes such objects.
    var isBookkeeping: Bool { ["events", "ipaddresses", "masterleases"].contains(resource) }

    /// Whether objects of this resource normally have an owner.
    var isUsuallyOwned: Bool {
        ["pods", "replicasets", "endpointslices", "controllerrevisions", "jobs"].contains(resource)
    }

    /// The object's CRD; nil for a built-in resource.
    var definition: RegistryKey? {
        resource.contains(".") ? RegistryKey(Self.definitions, [resource]) : nil
    }

    var namespaceKey: RegistryKey? { namespace.flatMap { RegistryKey("namespaces", [$0]) } }

    var containers: [RegistryKey] { [namespaceKey, definition].compactMap(\.self) }

    func contains(_ other: RegistryKey) -> Bool {
        guard isContainer, namespace == nil else { return false }
        return resource == Self.definitions ? other.resource == name : other.namespace == name
    }
}
