package import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
import YAML

/// An edit of a few fields of one cluster in a spec file's text, which leaves all other bytes
/// unchanged.
package struct SpecEdit: Hashable, Sendable {
    /// A change that a command makes. Its description states the result: `spec.replicas is 5`.
    package enum Change: Hashable, Sendable, CustomStringConvertible {
        case replicas(Int)
        case restartedAt(Timestamp)
        case restore(ClusterSpec.Restore)
        case approvedRecovery(clusterID: String)

        /// The top-level key above `field`.
        fileprivate var root: String {
            if case .approvedRecovery = self { "metadata" } else { "spec" }
        }

        fileprivate var field: String {
            switch self {
            case .replicas: "replicas"
            case .restartedAt: "restartedAt"
            case .restore: "restore"
            case .approvedRecovery: "annotations"
            }
        }

        package var description: String {
            switch self {
            case .replicas(let count): "spec.\(field) is \(count)"
            case .restartedAt(let time): "spec.\(field) is \(time)"
            case .restore(let restore): "spec.\(field).id is \(restore.id)"
            case .approvedRecovery(let id): "\(ClusterRecord.approvalAnnotation) is \(id)"
            }
        }

        /// The values to write, by key path below `root`; nil removes a key. Each new key is
        /// inserted at the top of its mapping.
        fileprivate var values: [(path: [String], value: ScalarValue?)] {
            switch self {
            case .replicas(let count): [([field], .integer(Int64(count)))]
            case .restartedAt(let time): [([field], .string(time.description))]
            case .approvedRecovery(let id):
                [([field, ClusterRecord.approvalAnnotation], .string(id))]
            case .restore(let restore):
                [
                    ([field, "allowOldUsers"], restore.allowsOldUsers.map { .boolean($0) }),
                    ([field, "to", "revision"], restore.revision.map { .integer($0) }),
                    ([field, "to", "time"], restore.time.map { .string("\($0)") }),
                    ([field, "from", "timeline"], restore.timeline.map { .string($0) }),
                    ([field, "from", "cluster"], restore.cluster.map { .string($0) }),
                    ([field, "from", "backup"], restore.backup.map { .string($0) }),
                    ([field, "from", "file"], restore.file.map { .string($0) }),
                    ([field, "from", "url"], restore.url.map { .string($0) }),
                    ([field, "id"], .string(restore.id)),
                ]
            }
        }

        /// Maps that `values` leaves empty, to be removed afterwards.
        fileprivate var emptied: [(path: [String], value: ScalarValue?)] {
            guard case .restore(let restore) = self, restore.time == nil, restore.revision == nil
            else { return [] }
            return [(path: [field, "to"], value: nil)]
        }

        fileprivate func apply(to cluster: inout EtcdCluster) {
            switch self {
            case .replicas(let count): cluster.spec.replicas = count
            case .restartedAt(let time): cluster.spec.restartedAt = time.description
            case .restore(let restore): cluster.spec.restore = restore
            case .approvedRecovery(let id):
                cluster.metadata.annotations[ClusterRecord.approvalAnnotation] = id
            }
        }
    }

    /// The edited text; the original if it already has these values.
    package let bytes: [UInt8]
    /// The spec before the edit, including defaults.
    package let before: ClusterSpec
    /// `file:line:column` of the value.
    package let place: String
    /// The warnings that the edit introduces.
    package let warnings: [String]

    /// - Parameter record: The cluster's record, if it exists. Its defaults for omitted fields may
    ///   differ from this version's.
    package init(
        file path: String,
        text: [UInt8],
        cluster name: ClusterName,
        setting change: Change,
        in record: ClusterRecord? = nil
    ) throws(OperatorError) {
        let old = SpecFile(path: path, bytes: text)
        if let error = old.errors.first {
            let firstLine = error.prefix { $0 != "\n" }
            throw OperatorError(.refused, "cannot edit an invalid spec file: \(firstLine)")
        }
        guard let declared = old.clusters.first(where: { $0.name == name }) else {
            throw OperatorError(.notFound, "the file does not declare \(name)", at: path)
        }
        let resolved = record.flatMap(old.cluster(for:)) ?? declared
        before = resolved.spec
        let field = "\(change.root).\(change.field)"
        var edited = text
        var mark = Mark(line: 1, column: 1)
        do throws(YAMLError) {
            let (document, object) = try SpecEdit.location(of: name, in: text, path)
            // The last value stays last, because its position is reported.
            var values = change.values
            values.insert(contentsOf: change.emptied, at: values.count - 1)
            for (path, value) in values {
                let edit = try ScalarEdit(
                    of: edited,
                    setting: object + [change.root] + path,
                    to: value,
                    inDocument: document
                )
                (edited, mark) = (edit.bytes, edit.mark)
            }
        } catch {
            throw OperatorError(
                .refused,
                "cannot set \(field) of \(name): \(error.message)",
                at: "\(path):\(error.mark)"
            )
        }
        let new = SpecFile(path: path, bytes: edited)
        if let error = new.errors.first { throw OperatorError(.usage, error) }
        var wanted = old.clusters
        for index in wanted.indices where wanted[index].name == name {
            change.apply(to: &wanted[index])
        }
        guard new.clusters == wanted else {
            throw OperatorError(
                .refused,
                "cannot set \(field) of \(name) without changing other values",
                at: "\(path):\(mark)",
                remedy: "edit the file manually"
            )
        }
        var after = resolved
        change.apply(to: &after)
        bytes = after == resolved ? text : edited
        place = "\(path.escapingControls()):\(mark)"
        warnings = new.warnings.filter { !old.warnings.contains($0) && !new.skipped.contains($0) }
    }

    /// The index of the document that declares the cluster, and the key path to the cluster in it.
    /// The text must declare the cluster exactly once.
    private static func location(
        of name: ClusterName,
        in text: [UInt8],
        _ path: String
    ) throws(YAMLError) -> (document: Int, path: [String]) {
        for (index, node) in try Node.parse(text).enumerated() {
            let found = ManifestObject.all(in: FieldTree(node)).first { object in
                EtcdCluster.decode(object.tree, in: path.parent).resource?.name == name
            }
            if let found { return (index, found.path) }
        }
        fatalError("\(path) declares \(name), but none of its documents does")
    }
}
