package import ClusterAPI
package import Controller
import DiskIO
import Machine
package import Planning
import YAML

/// Other values for a few fields of one cluster in the text of a spec file, all else left as it is.
package struct SpecEdit: Hashable, Sendable {
    /// What commands set. Printed, it says how it is afterwards: `spec.replicas is 5`.
    package enum Change: Hashable, Sendable, CustomStringConvertible {
        case replicas(Int)
        case restartedAt(Timestamp)
        case restore(ClusterSpec.Restore)

        fileprivate var field: String {
            switch self {
            case .replicas: "replicas"
            case .restartedAt: "restartedAt"
            case .restore: "restore"
            }
        }

        package var description: String {
            switch self {
            case .replicas(let count): "spec.\(field) is \(count)"
            case .restartedAt(let time): "spec.\(field) is \(time)"
            case .restore(let restore): "spec.\(field).id is \(restore.id)"
            }
        }

        /// What is written, by the keys below `spec`, where each new one comes to stand on top; nil
        /// where a key must not stay.
        fileprivate var values: [(path: [String], value: ScalarValue?)] {
            switch self {
            case .replicas(let count): [([field], .integer(Int64(count)))]
            case .restartedAt(let time): [([field], .string(time.description))]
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

        fileprivate func apply(to spec: inout ClusterSpec) {
            switch self {
            case .replicas(let count): spec.replicas = count
            case .restartedAt(let time): spec.restartedAt = time.description
            case .restore(let restore): spec.restore = restore
            }
        }
    }

    /// The new text; the old one when it says that already.
    package let bytes: [UInt8]
    /// What the file says now, be it by the default.
    package let before: ClusterSpec
    /// `file:line:column` of the value.
    package let place: String
    /// What the new text is warned of and the old one is not.
    package let warnings: [String]

    /// - Parameter record: The cluster's, if it is there: what the file does not say may hold by
    ///   other defaults than this version's.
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
        before = (record.flatMap(old.cluster(for:)) ?? declared).spec
        let field = "spec.\(change.field)"
        var edited = text
        var mark = Mark(line: 1, column: 1)
        do throws(YAMLError) {
            let (document, object) = try SpecEdit.location(of: name, in: text, path)
            // The last value stays last, because its place is reported.
            var values = change.values
            values.insert(contentsOf: change.emptied, at: values.count - 1)
            for (path, value) in values {
                let edit = try ScalarEdit(
                    of: edited,
                    setting: object + ["spec"] + path,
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
            change.apply(to: &wanted[index].spec)
        }
        guard new.clusters == wanted else {
            throw OperatorError(
                .refused,
                "cannot set \(field) of \(name) without changing other values",
                at: "\(path):\(mark)",
                remedy: "edit the file manually"
            )
        }
        var after = before
        change.apply(to: &after)
        bytes = after == before ? text : edited
        place = "\(path.escapingControls()):\(mark)"
        warnings = new.warnings.filter { !old.warnings.contains($0) && !new.skipped.contains($0) }
    }

    /// The document that declares the cluster, and the path to it there. The text is known to
    /// declare it once.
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
