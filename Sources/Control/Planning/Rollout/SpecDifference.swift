package import ClusterAPI

/// A field that two specs of one cluster have otherwise.
package struct SpecDifference: Hashable, Sendable, Codable {
    package let path: String
    package let applied: String
    package let wanted: String
    package let convergence: Convergence

    /// Members may get another version of etcd by it, or get another place on the network.
    var isUpgrade: Bool {
        path.hasPrefix("spec.engine.") || path.hasPrefix("spec.network.")
            // These bring the program that is installed by then.
            || path == "spec.restartedAt" || path == "spec.tls.mode" || path == "spec.image"
    }

    /// What members are launched with, in the schema's order: only a roll-out may change it (safety
    /// rule 35).
    ///
    /// - Parameters:
    ///   - old: Nil: what the record says is applied.
    ///   - record: Whose cluster it is, for what is left to the operator's choice.
    package static func all(
        from old: ClusterSpec? = nil,
        of record: ClusterRecord,
        to new: ClusterSpec
    ) -> [SpecDifference] {
        // Most often, and every pass asks.
        let old = old ?? record.applied.spec
        if old == new { return [] }
        var applied = EtcdCluster(metadata: Metadata(name: record.name))
        var wanted = applied
        applied.spec = old
        wanted.spec = new
        return between(applied, wanted, of: record, where: \.isOfLaunch)
    }

    /// All that two declarations of one cluster have otherwise, in the schema's order.
    ///
    /// - Parameter isMeant: Which ways for an edit to arrive are looked at.
    package static func between(
        _ applied: EtcdCluster,
        _ wanted: EtcdCluster,
        of record: ClusterRecord,
        where isMeant: (Convergence) -> Bool = { _ in true }
    ) -> [SpecDifference] {
        EtcdCluster.schema.fields.compactMap { field -> SpecDifference? in
            guard let convergence = EtcdCluster.schema.convergence(of: field.path),
                isMeant(convergence)
            else { return nil }
            // Most are the same, and every pass asks: texts are made of what differs.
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
            // Ports that the operator chose may be named, or named ones left to it: they stay.
            let bases = [applied, wanted].map(\.spec.network.basePort)
            let areSame = Set(bases.map { $0 == 0 ? record.block : $0 }).count == 1
            return difference.path == "spec.network.basePort" && areSame ? nil : difference
        }
    }

    /// What people show to others must not let them in: a URL may hold a password before its host,
    /// and a key behind its path.
    private static func shown(_ text: String, of field: SchemaField<EtcdCluster>) -> String {
        // These may hold a token.
        if ["env", "sidecars"].contains(field.name), text != "absent" { return "(not shown)" }
        guard field.path.names.last == "url", let scheme = text.firstRange(of: "://") else {
            return text
        }
        let rest = text[scheme.upperBound...].prefix { $0 != "?" && $0 != "#" }
        let host = rest.prefix { $0 != "/" }
        let user = host.lastIndex(of: "@").map { host.index(after: $0) } ?? host.startIndex
        return "\(text[..<scheme.upperBound])\(rest[user...])"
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
    package var description: String { "\(path) \(applied) -> \(wanted)" }
}
