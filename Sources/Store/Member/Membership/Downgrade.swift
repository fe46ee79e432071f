/// The cluster's downgrade state: the `downgrade` record of the `cluster` bucket.
package struct Downgrade: Hashable, Sendable {
    package let isEnabled: Bool
    /// Such as `3.5.0`; empty after a cancellation.
    package let target: String
}

extension Downgrade {
    /// Encodes with etcd's field names: `{"target-version":"3.5.0","enabled":true}`.
    var json: [UInt8] {
        var writer = JSONWriter()
        writer.field("target-version", target)
        writer.field("enabled", isEnabled)
        return writer.finished()
    }

    init(json bytes: [UInt8]) throws(JSONError) {
        let fields = try decodeJSON(Fields.self, from: bytes)
        target = fields.target ?? ""
        isEnabled = fields.enabled ?? false
    }

    private struct Fields: Decodable {
        let target: String?
        let enabled: Bool?

        enum CodingKeys: String, CodingKey {
            case target = "target-version"
            case enabled
        }
    }
}
