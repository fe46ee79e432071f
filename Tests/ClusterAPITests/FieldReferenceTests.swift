import ClusterAPI
import TestKit
import Testing

@Suite struct FieldReferenceTests {
    @Test
    func `the field reference lists every CRD field and every edit that a live cluster rejects`()
        throws
    {
        let rejected = EtcdCluster.schema.transitions.map { "- `\($0.path)` \($0.summary)." }
        let sections = [
            ["## EtcdCluster"], fields(of: EtcdCluster.schema),
            ["A running cluster rejects an edit of:"], rejected,
            ["### EtcdCluster status"], status(of: EtcdCluster.schema),
            ["## EtcdBackup"], fields(of: EtcdBackup.schema),
            ["### EtcdBackup status"], status(of: EtcdBackup.schema),
            ["## EtcdUser"], fields(of: UserResource.schema),
            ["### EtcdUser status"], status(of: UserResource.schema),
        ]
        let lines = Array(sections.joined(separator: [""]))
        try expectReference(in: "Fields.md", section: "fields", toBe: lines)
    }

    private func fields<Kind>(of schema: Schema<Kind>) -> [String] {
        var rows = ["| Field | Default | Edit | Description |", "|---|---|---|---|"]
        let copies: [FieldPath] = ClusterSpec.StoreSlot.allCases.dropFirst()
            .map { FieldPath(parsing: $0.path) }
        for field in schema.fields {
            let edit = schema.convergence(of: field.path)?.rawValue ?? ""
            if let store = copies.first(where: field.path.isBelow) {
                let summary = schema.group(store)?.summary ?? ""
                let text = "\(summary) Has the fields of `spec.backup.store`."
                let line = row("`\(store)`", "", edit, text)
                if rows.last != line { rows.append(line) }
                continue
            }
            let (value, summary) = separateDefault(of: field)
            let text = "\(summary) Accepts \(field.type.expectation)."
            rows.append(row("`\(field.path)`", value, edit, text))
        }
        return rows
    }

    /// A default that the CRD must not fill in is a sentence of the summary, which `explain` shows.
    private func separateDefault<Kind>(of field: SchemaField<Kind>) -> (String, summary: String) {
        if field.isRequired { return ("required", field.summary) }
        if let text = field.defaultText { return ("`\(text)`", field.summary) }
        if let match = field.summary.firstMatch(of: /\sDefaults to (.+?)\.(?= |$)/) {
            let isValue = !match.1.contains(" ") && !match.1.allSatisfy(\.isUppercase)
            let words = match.1.replacing(/(but|or|else|otherwise) to\s/) { "\($0.1) " }
            let value = isValue ? "`\(match.1)`" : String(words)
            return (value, field.summary.replacing(match.0, with: ""))
        }
        guard case .boolean = field.type, !field.summary.contains("If unset") else {
            return ("", field.summary)
        }
        return ("`false`", field.summary)
    }

    private func status<Kind>(of schema: Schema<Kind>) -> [String] {
        ["| Field | Type | Description |", "|---|---|---|"]
            + schema.status.map { row("`\($0.path)`", "`\($0.kind.name)`", $0.summary) }
    }

    private func row(_ cells: String...) -> String {
        "| " + cells.map { $0.replacing("|", with: "\\|") }.joined(separator: " | ") + " |"
    }
}
