/// One Kubernetes object in a manifest: a whole document, or an item of a list.
package struct ManifestObject: Sendable {
    package let tree: FieldTree
    /// The keys and list indices that lead from the top of the document to the object.
    package let path: [String]

    /// The objects of a document, with lists such as `List` and `EtcdClusterList` flattened.
    package static func all(in document: FieldTree) -> [ManifestObject] {
        ManifestObject(tree: document, path: []).flattened
    }

    /// True if the document identifies itself as a Kubernetes object, valid or not.
    package static func isManifest(_ document: FieldTree) -> Bool {
        let object = ManifestObject(tree: document, path: [])
        return object.isOurs || (object.kind != nil && object.apiVersion != nil)
    }

    /// A warning that the object is skipped because it belongs to another API. Nil if it may be a
    /// mistyped resource of ours, because skipping that would undeclare its cluster.
    package var skipWarning: SpecProblem? {
        guard let kind, !isOurs, kind != "List", apiVersion != nil || kind == "Kustomization"
        else { return nil }
        var subject = String(kind.prefix(60))
        if let name = tree["metadata"]?["name"] { subject += " \(name.kindDescription)" }
        return SpecProblem(
            severity: .warning,
            path: "",
            message: "skipped \(subject): not a resource of \(EtcdCluster.group)",
            mark: tree.mark
        )
    }

    private var kind: String? { string("kind") }
    private var apiVersion: String? { string("apiVersion") }

    private var hasOurKind: Bool {
        [EtcdCluster.kind, EtcdBackup.kind, UserResource.kind]
            .contains { $0.lowercased() == kind?.lowercased() }
    }

    private var isOurs: Bool {
        let group = String((apiVersion ?? "").prefix { $0 != "/" })
        return hasOurKind || Suggestion.nearest(to: group, among: [EtcdCluster.group]) != nil
    }

    private func string(_ key: String) -> String? {
        guard case .string(let text)? = tree[key]?.value, !text.isEmpty else { return nil }
        return text
    }

    private var flattened: [ManifestObject] {
        guard let kind, !hasOurKind, let list = tree["items"] else { return [self] }
        if list.value == .null { return [] }
        guard case .list(let items) = list.value else { return [self] }
        return items.indices.flatMap { index -> [ManifestObject] in
            let item = typed(items[index], listKind: kind)
            return ManifestObject(tree: item, path: path + ["items", String(index)]).flattened
        }
    }

    /// Items of a typed list may omit their kind and API version, and inherit them from the list.
    private func typed(_ item: FieldTree, listKind: String) -> FieldTree {
        guard listKind != "List", listKind.hasSuffix("List"), let apiVersion,
            case .map(let fields) = item.value, item["kind"] == nil, item["apiVersion"] == nil
        else { return item }
        let inherited = [
            FieldTree.Field("apiVersion", FieldTree.text(apiVersion)),
            FieldTree.Field("kind", FieldTree.text(String(listKind.dropLast(4)))),
        ]
        return FieldTree(.map(inherited + fields), mark: item.mark)
    }
}
