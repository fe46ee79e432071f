extension SchemaField {
    /// A map of additional Secret keys to the standard keys that they copy.
    ///
    /// - Parameter keys: The standard keys, which cannot be overridden.
    static func secretKeyAliases(
        _ path: String,
        _ place: any FieldKeyPath<[String: String]?>,
        of keys: [String],
        _ summary: String
    ) -> Self {
        let message = "map a new name to one of \(keys.joined(separator: ", "))"
        let list = CELRule.list(keys)
        let rule = EntryRule { place in
            CELRule(at: place, "self.all(k, !(k in \(list)) && self[k] in \(list))", says: message)
        } judge: { alias, key in
            keys.contains(key) && !keys.contains(alias) ? nil : message
        }
        return texts(
            path,
            place,
            keys: .secretKey,
            values: .secretKey,
            summary,
            encode: { ($0 ?? [:]).sorted { $0.key < $1.key } },
            decode: { $0.isEmpty ? nil : Dictionary($0.map { ($0.key, $0.value) }) { $1 } },
            refusal: rule
        )
    }
}

extension ClusterSpec.TLS {
    /// The names of an application's files, which are also the keys of its Secret.
    package static let clientFiles = ["ca.crt", "tls.crt", "tls.key", "gateway.crt", "gateway.key"]
}
