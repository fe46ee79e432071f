import ClusterAPI
import KubernetesAPI
import KubernetesModel

/// `spec.commonLabels` and `spec.commonAnnotations`.
///
/// Each object lists the keys that it got, so that removing one from the spec removes it from the
/// object, and what others have added stays.
struct CommonMetadata: Sendable {
    private let labels: [String: String]
    private let annotations: [String: String]
    private let pod: ClusterSpec.Pod

    /// - Parameter pod: For a Pod, its settings, whose labels and annotations take precedence.
    init(_ spec: ClusterSpec, under pod: ClusterSpec.Pod = ClusterSpec.Pod()) {
        labels = spec.commonLabels.filter { pod.labels[$0.key] == nil }
        annotations = spec.commonAnnotations.filter { pod.annotations[$0.key] == nil }
        self.pod = pod
    }

    /// For the PVCs, the record and the Secrets, which no GitOps tool may delete. A tool takes them
    /// for its own if they have its tracking label.
    static func keeping(_ spec: ClusterSpec) -> CommonMetadata {
        var marked = spec
        let marks = [
            "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
            "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
        ]
        // Argo CD reads these as lists.
        marked.commonAnnotations.merge(marks) { own, mark in "\(mark),\(own)" }
        marked.commonAnnotations["kustomize.toolkit.fluxcd.io/prune"] = "disabled"
        return CommonMetadata(marked)
    }

    func apply(to object: inout Object) {
        let changes = patch(labels: object.labels, annotations: object.annotations)
        for (section, entries) in changes.fields {
            for (key, value) in entries.fields { object["metadata", section, key] = value }
        }
    }

    /// The merge patch for the `metadata` of an object with these labels and annotations; empty if
    /// it needs none.
    func patch(labels old: [String: String], annotations notes: [String: String]) -> Object {
        var labelChanges = Self.changes(
            from: old,
            to: labels,
            dropping: notes[MetadataKey.commonLabels]
        )
        var noteChanges = Self.changes(
            from: notes,
            to: annotations,
            dropping: notes[MetadataKey.commonAnnotations]
        )
        labelChanges = labelChanges.filter { pod.labels[$0.key] == nil }
        noteChanges = noteChanges.filter { pod.annotations[$0.key] == nil }
        let lists = [MetadataKey.commonLabels: labels, MetadataKey.commonAnnotations: annotations]
        for (key, entries) in lists {
            let list: String? = entries.isEmpty ? nil : entries.keys.sorted().joined(separator: ",")
            if notes[key] != list { noteChanges[key] = list.map(Object.string) ?? Object.null }
        }
        var patch: Object = [:]
        if !labelChanges.isEmpty { patch["labels"] = .map(labelChanges) }
        if !noteChanges.isEmpty { patch["annotations"] = .map(noteChanges) }
        return patch
    }

    private static func changes(
        from current: [String: String],
        to wanted: [String: String],
        dropping list: String?
    ) -> [String: Object] {
        var changes = wanted.filter { current[$0.key] != $0.value }.mapValues(Object.string)
        for key in (list ?? "").split(separator: ",").map(String.init)
        where wanted[key] == nil && current[key] != nil {
            changes[key] = Object.null
        }
        return changes
    }
}
