package import ClusterAPI
import Encoding

/// A field that differs between two specs of one cluster.
package struct SpecDifference: Hashable, Sendable, Codable {
    package let path: String
    package let applied: String
    package let wanted: String
    package let convergence: EditEffect

    private static let fields = EtcdCluster.schema.fields.compactMap { field in
        EtcdCluster.schema.convergence(of: field.path).map { (field, $0) }
    }

    /// The change may give members another etcd version or another network address.
    package var isUpgrade: Bool {
        path.hasPrefix("spec.engine.") || path.hasPrefix("spec.network.")
            // These pick up whichever binary is installed at that time.
            || path == "spec.restartedAt" || path == "spec.tls.mode" || path == "spec.image"
    }

    /// The differences in the members' configuration, in schema order. Only a rollout may apply
    /// them (safety rule 35).
    ///
    /// - Parameters:
    ///   - old: Nil for the record's applied spec.
    ///   - record: Supplies the values that the spec leaves to the operator.
    package static func all(
        from old: ClusterSpec? = nil,
        of record: ClusterRecord,
        to new: ClusterSpec
    ) -> [SpecDifference] {
        // The common case, checked in every reconcile.
        let old = old ?? record.applied.spec
        if old == new { return [] }
        var applied = EtcdCluster(metadata: Metadata(name: record.name))
        var wanted = applied
        applied.spec = old
        wanted.spec = new
        return between(applied, wanted, of: record, where: \.affectsMemberConfiguration)
    }

    /// All differences between two declarations of one cluster, in schema order.
    ///
    /// - Parameter isMeant: Selects the fields to compare by how an edit of them takes effect.
    package static func between(
        _ applied: EtcdCluster,
        _ wanted: EtcdCluster,
        of record: ClusterRecord,
        where isMeant: (EditEffect) -> Bool = { _ in true }
    ) -> [SpecDifference] {
        fields.compactMap { field, convergence -> SpecDifference? in
            guard isMeant(convergence) else { return nil }
            // This runs in every reconcile, so only values that differ are formatted.
            let (before, after) = (field.read(applied), field.read(wanted))
            if before == after { return nil }
            let texts = [before, after].map { text($0, of: field) }
            if texts[0] == texts[1] { return nil }
            let difference = SpecDifference(
                path: field.path.description,
                applied: shown(texts[0], of: field),
                wanted: shown(texts[1], of: field),
                convergence: convergence
            )
            // Setting `basePort` to the block that the operator chose, or back to 0, changes no
            // port.
            let bases = [applied, wanted].map(\.spec.network.basePort)
            let areSame = Set(bases.map { $0 == 0 ? record.block : $0 }).count == 1
            return difference.path == "spec.network.basePort" && areSame ? nil : difference
        }
    }

    /// Redacts secrets, because users share this output: a URL may have a password before its host,
    /// and a key in its query.
    private static func shown(_ text: String, of field: SchemaField<EtcdCluster>) -> String {
        // These may hold a token.
        if ["env", "sidecars"].contains(field.name), text != "absent" { return "(not shown)" }
        return field.path.names.last == "url" ? text.withoutURLSecrets : text
    }

    private static func text(
        _ value: FieldTree.Value?,
        of field: SchemaField<EtcdCluster>
    ) -> String {
        if let value { return text(value) }
        return if case .texts = field.type { "{}" } else { "absent" }
    }

    private static func text(_ value: FieldTree.Value) -> String {
        switch value {
        case .null: "absent"
        case .bool(let flag): "\(flag)"
        case .integer(let number): "\(number)"
        case .number(let text), .string(let text): text
        case .list(let items): "[\(items.map { text($0.value) }.joined(separator: ", "))]"
        case .map(let fields):
            "{\(fields.map { "\($0.key): \(text($0.value.value))" }.joined(separator: ", "))}"
        }
    }
}

extension SpecDifference: CustomStringConvertible {
    /// Quotes maps and lists, in which users write free text such as flags.
    package var description: String {
        let values = [applied, wanted].map { text in
            text.hasPrefix("{") || text.hasPrefix("[") ? Quotation(text).description : text
        }
        return "\(path) \(values[0]) -> \(values[1])"
    }
}
