import Adapters
import Controller
import KubernetesAPI
import KubernetesModel
import Synchronization

/// Keeps the end of a cluster's journal in the ConfigMap `<cluster>-journal`, as JSON lines.
final class JournalStore: Sendable {
    struct Journal {
        var entries: [JournalEntry]
        var unfinished: [JournalEntry]
        /// The ConfigMap without its data; null if it does not exist.
        var stored = Object.null
    }

    private static let entryLimit = 200
    /// Half of what a ConfigMap can hold.
    private static let byteLimit = 512 << 10

    private let api: any APIServer
    private let template: Object
    private let cache = Mutex<Journal?>(nil)

    init(resource: Object, api: any APIServer) {
        var object = Object.configMap("\(resource.name)-journal", of: resource.clusterName)
        object["metadata", "ownerReferences"] = [resource.asOwner]
        template = object
        self.api = api
    }

    func load() async throws(OperatorError) -> Journal {
        if let cached = cache.withLock({ $0 }) { return cached }
        let stored = try await api.read(.configMaps, template.name, in: template.namespace)
        let label = MetadataKey.cluster
        if let stored, stored.labels[label] != template.labels[label] {
            throw OperatorError(
                .foreign,
                "cannot write the journal: the ConfigMap does not belong to this cluster",
                at: "configmap \(template.namespace)/\(template.name)",
                remedy: "rename that ConfigMap"
            )
        }
        let data = (stored ?? Object.null)["data"].stringFields
        let journal = Journal(
            entries: Self.decode(data["journal.jsonl"] ?? ""),
            unfinished: Self.decode(data["unfinished.jsonl"] ?? ""),
            stored: stored.map { ["metadata": $0["metadata"]] } ?? .null
        )
        cache.withLock { $0 = journal }
        return journal
    }

    func save(_ journal: Journal, _ common: CommonMetadata) async throws(OperatorError) {
        var kept = journal
        kept.entries = Array(journal.entries.suffix(Self.entryLimit))
        var text = Self.encode(kept.entries)
        while text.utf8.count > Self.byteLimit {
            kept.entries.removeFirst(max(1, kept.entries.count / 4))
            text = Self.encode(kept.entries)
        }
        var object = template
        common.apply(to: &object)
        kept.stored = object
        object["data", "journal.jsonl"] = .string(text)
        object["data", "unfinished.jsonl"] = .string(Self.encode(kept.unfinished))
        try await requesting { try await api.apply(.configMaps, object) }
        cache.withLock { $0 = kept }
    }

    func updateMetadata(to common: CommonMetadata) async throws(OperatorError) {
        guard let journal = cache.withLock({ $0 }), !journal.stored.isNull else { return }
        let patch = common.patch(
            labels: journal.stored.labels,
            annotations: journal.stored.annotations
        )
        if !patch.fields.isEmpty { try await save(journal, common) }
    }

    private static func encode(_ entries: [JournalEntry]) -> String {
        let bytes = entries.flatMap { JSON.encode($0, pretty: false) + [UInt8(ascii: "\n")] }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Skips lines that were edited by hand, which would otherwise block the journal for good.
    private static func decode(_ text: String) -> [JournalEntry] {
        let lines = Array(text.utf8).split(separator: UInt8(ascii: "\n"))
        return lines.compactMap { try? JSON.decode(JournalEntry.self, from: $0) }
    }
}
