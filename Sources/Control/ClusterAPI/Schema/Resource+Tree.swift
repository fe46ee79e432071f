extension Resource {
    /// The complete resource with every default written out, in the schema's order.
    package var tree: FieldTree { tree { _, _ in true } }

    /// The resource as a user would write it, omitting fields that have their default value.
    package var brief: FieldTree { tree(where: Self.isWorthWriting) }

    fileprivate static func isWorthWriting(_ field: SchemaField<Self>, _ value: FieldTree.Value)
        -> Bool
    {
        field.isRequired || field.defaultValue?.value != value
    }

    /// - Parameter stated: Values to write in place of these fields' own, which may be absent.
    fileprivate func tree(
        stating stated: [String: FieldTree.Value] = [:],
        where isWritten: (SchemaField<Self>, FieldTree.Value) -> Bool
    ) -> FieldTree {
        var root = TreeBuilder()
        root.set(["apiVersion"], .string(Self.apiVersion))
        root.set(["kind"], .string(Self.kind))
        for field in Self.schema.fields {
            if !stated.isEmpty, let value = stated[field.path.description] {
                root.set(field.path.names, value)
            } else if let value = field.read(self), isWritten(field, value) {
                root.set(field.path.names, value)
            }
            if field.path.names == ["metadata", "annotations"] {
                if metadata.generation != 0 {
                    root.set(["metadata", "generation"], .integer(metadata.generation))
                }
                if !metadata.uid.isEmpty { root.set(["metadata", "uid"], .string(metadata.uid)) }
            }
        }
        if let status { root.set(["status"], FieldTree(encoding: status).value) }
        return FieldTree(root.value)
    }
}

extension EtcdCluster {
    /// Like `brief`, but no default decides who can connect, or which backups are taken.
    package var briefWithChoices: FieldTree {
        var stated: [String: FieldTree.Value] = ["spec.tls.mode": .string(spec.tls.mode.rawValue)]
        if spec.backup.store.isThere {
            let all = tree["spec"]?["backup"]
            stated[Self.schedulePath] = all?["schedule"]?.value
            stated[Self.continuousPath] = all?["continuous"]?["enabled"]?.value
        }
        return tree(stating: stated, where: Self.isWorthWriting)
    }
}

/// Codes through `FieldTree`, so that stored, printed and user-written resources share one format.
extension Resource {
    package init(from decoder: any Decoder) throws {
        let tree = try FieldTree(from: decoder)
        func decode() throws -> Self { try Self(stored: tree, from: decoder) }
        self = try decoder.userInfo.cache(of: Self.self)?.resource(in: tree, decode) ?? decode()
    }

    private init(stored tree: FieldTree, from decoder: any Decoder) throws {
        let decoded = Self.decode(stored: tree)
        guard var resource = decoded.resource else {
            let problems = decoded.errors.map(\.description).joined(separator: "; ")
            throw DecodingError.dataCorrupted(
                DecodingError.Context(codingPath: decoder.codingPath, debugDescription: problems)
            )
        }
        if case .integer(let generation) = tree["metadata"]?["generation"]?.value {
            resource.metadata.generation = generation
        }
        if case .string(let uid) = tree["metadata"]?["uid"]?.value { resource.metadata.uid = uid }
        let container = try decoder.container(keyedBy: StatusKey.self)
        resource.status = try container.decodeIfPresent(Status.self, forKey: .status)
        self = resource
    }

    package func encode(to encoder: any Encoder) throws {
        try (encoder.userInfo.cache(of: Self.self)?.tree(of: self) ?? tree).encode(to: encoder)
    }
}

/// Remembers conversions between a resource and its tree. A coder may have one in its `userInfo`.
package protocol ResourceCache<Kind>: Sendable {
    associatedtype Kind: Resource

    func tree(of resource: Kind) -> FieldTree
    func resource(in tree: FieldTree, _ decode: () throws -> Kind) throws -> Kind
}

extension [CodingUserInfoKey: Any] {
    fileprivate func cache<Kind: Resource>(of _: Kind.Type) -> (any ResourceCache<Kind>)? {
        for case let cache as any ResourceCache<Kind> in values { return cache }
        return nil
    }
}

private enum StatusKey: String, CodingKey {
    case status
}

/// A map under construction, filled path by path.
private struct TreeBuilder {
    private var leaf: FieldTree.Value?
    private var children: [(name: String, node: TreeBuilder)] = []

    var value: FieldTree.Value {
        leaf ?? .map(children.map { FieldTree.Field($0.name, FieldTree($0.node.value)) })
    }

    mutating func set(_ path: some Collection<String>, _ value: FieldTree.Value) {
        guard let name = path.first else {
            leaf = value
            return
        }
        let index = children.firstIndex { $0.name == name } ?? children.count
        if index == children.count { children.append((name, TreeBuilder())) }
        children[index].node.set(path.dropFirst(), value)
    }
}
