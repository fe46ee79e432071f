import ClusterAPI
import TestKit
import Testing

@Suite struct FieldReferenceTests {
    @Test func `the reference lists every field and every rejected edit`() throws {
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
        try expectReference(section: "fields", toBe: Array(sections.joined(separator: [""])))
    }

    private func fields<Kind>(of schema: Schema<Kind>) -> [String] {
        ["| Field | Default | Edit | Description |", "|---|---|---|---|"]
            + schema.fields.map { field in
                let value = field.isRequired ? "required" : field.defaultText.map { "`\($0)`" }
                let edit = schema.convergence(of: field.path)?.rawValue
                let text = "\(field.summary) Accepts \(field.type.expectation)."
                return row("`\(field.path)`", value ?? "", edit ?? "", text)
            }
    }

    private func status<Kind>(of schema: Schema<Kind>) -> [String] {
        ["| Field | Type | Description |", "|---|---|---|"]
            + schema.status.map { row("`\($0.path)`", "`\($0.kind.name)`", $0.summary) }
    }

    private func row(_ cells: String...) -> String {
        "| " + cells.map { $0.replacing("|", with: "\\|") }.joined(separator: " | ") + " |"
    }
}
