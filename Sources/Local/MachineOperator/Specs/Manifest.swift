package import ClusterAPI
package import Controller
import YAML

/// The kind and name of a cluster, a backup request or a user.
package struct ObjectReference: Hashable, Sendable, CustomStringConvertible {
    private let singular: String
    package let name: ClusterName

    package init(cluster name: ClusterName) {
        singular = EtcdCluster.singular
        self.name = name
    }

    /// Nil for a document of another kind, or without a name.
    init?(_ node: Node) {
        guard node["apiVersion"]?.text == EtcdCluster.apiVersion, let kind = node["kind"]?.text,
            [EtcdCluster.kind, EtcdBackup.kind, UserResource.kind].contains(kind),
            let name = node["metadata"]?["name"]?.text
        else { return nil }
        let namespace = node["metadata"]?["namespace"]?.text ?? ClusterName.defaultNamespace
        singular = kind.lowercased()
        self.name = ClusterName(namespace: namespace, name: name)
    }

    package var isCluster: Bool { singular == EtcdCluster.singular }

    package var isUser: Bool { singular == UserResource.singular }

    /// The name of a file for this object, without its extension.
    var fileStem: String {
        isCluster ? name.name : "\(name.name).\(singular.trimmingPrefix("etcd"))"
    }

    /// `etcdcluster.etcd-operator.dev`.
    package var qualifiedKind: String { "\(singular).\(EtcdCluster.group)" }

    /// As kubectl prints it: `etcdcluster.etcd-operator.dev/orders`.
    package var qualifiedName: String { "\(qualifiedKind)/\(name.name)" }

    /// `etcdcluster shop/orders`.
    package var description: String { "\(singular) \(name)" }
}

/// One object of a file that was given to `apply` or `delete`.
package struct Manifest: Sendable {
    package let reference: ObjectReference
    package let source: String
    let node: Node

    /// The objects of a file that `SpecFile` accepts.
    ///
    /// - Parameter namespace: Given to objects that have none; any other namespace is an error.
    package static func objects(
        in path: String,
        bytes: [UInt8],
        namespace: String? = nil
    ) throws(OperatorError) -> [Manifest] {
        var found: [Manifest] = []
        for object in try SpecText(bytes, at: path).objects {
            var node = object.setting("status", to: nil)
            if let namespace, let metadata = node["metadata"] {
                if let own = metadata["namespace"]?.text, own != namespace {
                    let what = "an object is in namespace \(own), not \(namespace)"
                    throw OperatorError(.usage, what, at: path, remedy: "leave out --namespace")
                }
                let named = metadata.setting("namespace", to: Node(text: namespace))
                node = node.setting("metadata", to: named)
            }
            guard let reference = ObjectReference(node) else { continue }
            found.append(Manifest(reference: reference, source: path, node: node))
        }
        let file = SpecFile(path: path, bytes: bytes)
        guard found.count == file.declarations.count + file.backups.count + file.users.count else {
            throw OperatorError(
                .refused,
                "cannot separate the objects in this file",
                at: path,
                remedy: "give each object its own YAML document, with apiVersion and kind"
            )
        }
        return found
    }

    /// The object as it must be written in `file` for its relative paths to keep their meaning.
    ///
    /// A relative path stays if, in `file`, it names a path that the cluster already uses.
    /// Otherwise an edited copy of a spec file would move the cluster's data next to the copy.
    func relocated(to file: String, current: EtcdCluster?) -> Node {
        var inUse: Set<String> = []
        var cluster = current
        cluster?.changePaths { path in
            inUse.insert(path)
            return path
        }
        let isPipe = source == "/dev/stdin" || source.hasPrefix("/dev/fd/")
        func tree(at path: String) -> FieldTree? {
            let read = SpecFile(node, at: path)
            return read.clusters.first?.tree ?? read.users.first?.tree
        }
        return node.relocated(
            from: tree(at: isPipe ? "-" : source),
            to: tree(at: file),
            keeping: inUse
        )
    }
}

extension SpecFile {
    /// One object, read as if it were alone in the file at `path`.
    init(_ object: Node, at path: String) {
        self.init(path: path, bytes: SpecText.render([object], for: path))
    }
}

extension Node {
    init(text: String) {
        self.init(.scalar(Scalar(text, style: CoreSchema.style(forText: text))))
    }

    /// Nil for null and for collections.
    var text: String? {
        guard case .scalar(let scalar) = content, !isNull else { return nil }
        return scalar.text
    }

    /// A mapping with one key replaced, added or, for nil, removed.
    func setting(_ key: String, to value: Node?) -> Node {
        var pairs: [Pair] = []
        if case .mapping(let existing) = content { pairs = existing }
        let index = pairs.firstIndex { $0.key == key } ?? pairs.count
        pairs.removeAll { $0.key == key }
        if let value { pairs.insert(Pair(key, value), at: index) }
        return Node(.mapping(pairs))
    }

    /// Only paths differ between the two trees, which are this node decoded in two directories.
    fileprivate func relocated(
        from before: FieldTree?,
        to after: FieldTree?,
        keeping inUse: Set<String>
    ) -> Node {
        guard let before, let after, before != after else { return self }
        switch (content, before.value, after.value) {
        case (.scalar, .string(let meant), .string(let moved)):
            return inUse.contains(moved) ? self : Node(text: meant)
        case (.sequence(let items), .list(let old), .list(let new)) where items.count == old.count:
            let moved: [Node] = items.indices.map {
                items[$0].relocated(from: old[$0], to: new[$0], keeping: inUse)
            }
            return Node(.sequence(moved))
        case (.mapping(let pairs), _, _):
            let moved: [Pair] = pairs.map { pair in
                let key = pair.key
                let value = pair.value.relocated(from: before[key], to: after[key], keeping: inUse)
                return Pair(key, value)
            }
            return Node(.mapping(moved))
        default: return self
        }
    }
}
