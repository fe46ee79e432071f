package import ClusterAPI
package import ClusterModel
import DiskIO
import Libc
import YAML

/// The content of one spec file: its clusters, backups and users, or its errors.
package struct SpecFile: Hashable, Sendable {
    package let path: String
    /// Empty when there is any error: a file is accepted as a whole or not at all.
    package let declarations: [Declaration]
    /// Empty when there is any error, as is `users`.
    package let backups: [EtcdBackup]
    package let users: [UserResource]
    /// One message for each error, with file, line and column.
    package let errors: [String]
    package let warnings: [String]
    /// The warnings that report a skipped object of another kind.
    package let skipped: [String]
    /// True for a file such as `package.json` that does not claim to be a manifest. Its errors
    /// count only if the user named it, not if it was found in a directory.
    package let isUnrelated: Bool
    /// The clusters that the file names, including those in invalid documents.
    let names: [ClusterName]

    /// Reads every document of a file. Relative paths in it are resolved against its directory.
    package init(path: String, bytes: [UInt8], runtime: RuntimeKind = .machine) {
        self.path = path
        let folder = absolutePath(path).parent
        var declarations: [Declaration] = []
        var backups: [EtcdBackup] = []
        var users: [UserResource] = []
        var errors: [String] = []
        var warnings: [String] = []
        var skipped: [String] = []
        var names: [ClusterName] = []
        var isManifest = false
        do throws(YAMLError) {
            func read<Kind: Resource>(_ tree: FieldTree) -> Kind? {
                let decoded = Kind.decode(tree, in: folder)
                errors += decoded.errors.map { $0.described(in: path) }
                warnings += decoded.warnings.map { $0.described(in: path) }
                return decoded.resource
            }
            let nodes = try Node.parse(bytes).filter { !$0.isNull }
            for node in nodes where node.isOwnResource { try node["spec"]?.refuseTypos() }
            let documents = nodes.map { FieldTree($0) }
            isManifest = documents.contains { ManifestObject.isManifest($0) }
            let fileName = path.lastComponent.lowercased()
            let isKustomization = fileName.prefix { $0 != "." } == "kustomization"
            for object in documents.flatMap({ ManifestObject.all(in: $0) }) {
                let tree = object.tree
                if let warning = object.skipWarning {
                    skipped.append(warning.described(in: path))
                } else if isKustomization, !isManifest {
                    // Kustomize requires neither apiVersion nor kind.
                    skipped.append("\(path): warning: skipped a kustomization")
                } else if tree["kind"]?.value == .string(EtcdBackup.kind) {
                    if let backup: EtcdBackup = read(tree) { backups.append(backup) }
                } else if tree["kind"]?.value == .string(UserResource.kind) {
                    guard let user: UserResource = read(tree) else { continue }
                    errors += user.problems(on: runtime).map { $0.described(in: path) }
                    users.append(user)
                } else if let cluster: EtcdCluster = read(tree) {
                    let problems = cluster.problems(on: runtime, source: tree)
                    errors += problems.map { $0.described(in: path) }
                    let advice = cluster.warnings(on: runtime, source: tree)
                    warnings += advice.map { $0.described(in: path) }
                    declarations.append(Declaration(cluster, text: tree, in: folder))
                    names.append(cluster.name)
                } else if let name = SpecFile.name(in: tree) {
                    names.append(name)
                }
            }
            if !errors.isEmpty, let cause = YAMLError(invisibleCharacterIn: bytes) {
                let text = SourceText.readable(bytes)
                errors.insert(cause.described(in: path.escapingControls(), text: text), at: 0)
            }
        } catch {
            let text = SourceText.readable(bytes)
            let escaped = YAMLError(error.message.escapingControls(), at: error.mark)
            errors.append(escaped.described(in: path.escapingControls(), text: text))
            isManifest = text.contains(EtcdCluster.group) || text.contains(EtcdCluster.kind)
        }
        for name in SpecFile.doubled(declarations.map(\.cluster)) {
            errors.append("\(path): error: cluster \(name) is declared twice in this file")
        }
        for name in SpecFile.doubled(backups) {
            errors.append("\(path): error: backup \(name) is declared twice in this file")
        }
        for name in SpecFile.doubled(users) {
            errors.append("\(path): error: user \(name) is declared twice in this file")
        }
        self.users = errors.isEmpty ? users : []
        self.declarations = errors.isEmpty ? declarations : []
        self.backups = errors.isEmpty ? backups : []
        self.errors = errors
        self.warnings = warnings + skipped
        self.skipped = skipped
        isUnrelated = !isManifest && !SpecFile.isPrimary(path)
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

    /// The declared clusters, with this version's defaults.
    package var clusters: [EtcdCluster] { declarations.map(\.cluster) }

    /// The declared spec for an existing cluster; nil if the file does not declare it, or the spec
    /// is invalid with the cluster's defaults.
    package func cluster(for record: ClusterRecord) -> EtcdCluster? {
        let declaration = declarations.first { $0.name == record.cluster }
        return declaration.flatMap { try? $0.cluster(for: record) }
    }

    static func doubled(_ resources: [some Resource]) -> [ClusterName] {
        let names = resources.map(\.metadata.clusterName)
        return Set(names).sorted().filter { name in names.count { $0 == name } > 1 }
    }
}

extension Node {
    fileprivate var isOwnResource: Bool {
        guard case .scalar(let version)? = self["apiVersion"]?.content else { return false }
        return version.text.hasPrefix(EtcdCluster.group + "/")
    }

    /// Two mistakes are valid YAML with another meaning. Curly quotes are part of a value, and
    /// `{a:1}` has the key `a:1` without a value, which counts as absent.
    fileprivate func refuseTypos() throws(YAMLError) {
        switch content {
        case .sequence(let items): for item in items { try item.refuseTypos() }
        case .mapping(let pairs):
            for pair in pairs {
                try pair.value.refuseTypos()
                guard pair.value.isNull, pair.key.contains(":"), let mark = pair.keyMark
                else { continue }
                let what = pair.key.contains(":\u{A0}") ? "a no-break space (U+00A0)" : "no space"
                throw YAMLError("found \(what) after a colon; put a plain space there", at: mark)
            }
        case .scalar(let scalar):
            let ends = [scalar.text.first, scalar.text.last]
            guard scalar.style == .plain, ends == ["“", "”"] || ends == ["‘", "’"], let mark
            else { return }
            throw YAMLError("found curly quotes around a value; use straight ones", at: mark)
        }
    }
}
