package import ClusterAPI
package import Planning
import YAML

/// What one file of specs says: its clusters and backups, or why it is not accepted.
package struct SpecFile: Hashable, Sendable {
    package let path: String
    /// Empty when there is any error: a file is accepted as a whole or not at all.
    package let declarations: [Declaration]
    /// The same.
    package let backups: [EtcdBackup]
    /// With file, line and column, one for each mistake.
    package let errors: [String]
    package let warnings: [String]
    /// The clusters that the file names, including those in invalid documents.
    let names: [ClusterName]

    /// Reads every document of a file. Relative paths in it start at its folder.
    package init(path: String, bytes: [UInt8]) {
        self.path = path
        let folder = absolutePath(path).parent
        var declarations: [Declaration] = []
        var backups: [EtcdBackup] = []
        var errors: [String] = []
        var warnings: [String] = []
        var names: [ClusterName] = []
        do throws(YAMLError) {
            func read<Kind: Resource>(_ tree: FieldTree) -> Kind? {
                let decoded = Kind.decode(tree, in: folder)
                errors += decoded.errors.map { $0.described(in: path) }
                warnings += decoded.warnings.map { $0.described(in: path) }
                return decoded.resource
            }
            for node in try Node.parse(bytes) where !node.isNull {
                let tree = FieldTree(node)
                if tree["kind"]?.value == .string(EtcdBackup.kind) {
                    if let backup: EtcdBackup = read(tree) { backups.append(backup) }
                } else if let cluster: EtcdCluster = read(tree) {
                    declarations.append(Declaration(cluster, text: tree, in: folder))
                    names.append(cluster.name)
                } else if let name = SpecFile.name(in: tree) {
                    names.append(name)
                }
            }
        } catch {
            errors.append(error.described(in: path, text: String(decoding: bytes, as: UTF8.self)))
        }
        for name in SpecFile.doubled(declarations.map(\.cluster)) {
            errors.append("\(path): error: cluster \(name) is declared twice in this file")
        }
        for name in SpecFile.doubled(backups) {
            errors.append("\(path): error: backup \(name) is declared twice in this file")
        }
        self.declarations = errors.isEmpty ? declarations : []
        self.backups = errors.isEmpty ? backups : []
        self.errors = errors
        self.warnings = warnings
        self.names = names
    }

    /// The name in an invalid document, if it is safe to print.
    private static func name(in tree: FieldTree) -> ClusterName? {
        func label(_ key: String) -> String? {
            guard case .string(let text)? = tree["metadata"]?[key]?.value else { return nil }
            let isPlain = text.allSatisfy { $0.isLetter || $0.isNumber || $0 == "-" }
            return isPlain && !text.isEmpty ? text : nil
        }
        let namespace = label("namespace") ?? ClusterName.defaultNamespace
        return label("name").map { ClusterName(namespace: namespace, name: $0) }
    }

    /// With the defaults of this version.
    package var clusters: [EtcdCluster] { declarations.map(\.cluster) }

    /// What it asks of a cluster that is there; nil where it does not declare that one, or what it
    /// says cannot be.
    package func cluster(for record: ClusterRecord) -> EtcdCluster? {
        let declaration = declarations.first { $0.name == record.cluster }
        return declaration.flatMap { try? $0.cluster(for: record) }
    }

    private static func doubled(_ resources: [some Resource]) -> [ClusterName] {
        let names = resources.map(\.metadata.clusterName)
        return Set(names).sorted().filter { name in names.count { $0 == name } > 1 }
    }

    /// True for the names that are looked for in a directory.
    package static func isSpec(_ name: String) -> Bool {
        !name.hasPrefix(".") && (name.hasSuffix(".yaml") || name.hasSuffix(".yml"))
    }
}
