extension Resource {
    /// Who a resource is, the same for every kind.
    ///
    /// - Parameter longest: How long the name may be, in characters.
    static func metadataFields(name longest: Int, _ summary: String) -> [SchemaField<Self>] {
        [
            .text(
                "metadata.name",
                \.metadata.name,
                .label(maxLength: longest),
                isRequired: true,
                summary
            ),
            .text(
                "metadata.namespace",
                \.metadata.namespace,
                .label(maxLength: 63),
                "Namespace of the resource. Names must be unique within a namespace."
            ),
            .texts(
                "metadata.labels",
                \.metadata.labels,
                keys: .qualifiedName,
                values: .labelValue,
                "Key-value pairs for organizing and selecting resources.",
                encode: sorted,
                decode: unsorted
            ),
            .texts(
                "metadata.annotations",
                \.metadata.annotations,
                keys: .qualifiedName,
                values: .any,
                "Key-value pairs for arbitrary, non-identifying metadata.",
                encode: sorted,
                decode: unsorted
            ),
        ]
    }
}

private let sorted: @Sendable ([String: String]) -> [(key: String, value: String)] = { entries in
    entries.sorted { $0.key < $1.key }
}

private let unsorted: @Sendable ([(key: String, value: String)]) -> [String: String] = { entries in
    Dictionary(entries.map { ($0.key, $0.value) }) { first, _ in first }
}
