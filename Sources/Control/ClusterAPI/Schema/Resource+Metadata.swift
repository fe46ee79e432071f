extension Resource {
    /// The metadata fields that all kinds share.
    ///
    /// - Parameter longest: The maximum length of the name, in characters.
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
            .dictionary(
                "metadata.labels",
                \.metadata.labels,
                values: .labelValue,
                "Key-value pairs for organizing and selecting resources."
            ),
            .dictionary(
                "metadata.annotations",
                \.metadata.annotations,
                values: .any,
                "Key-value pairs for arbitrary, non-identifying metadata."
            ),
        ]
    }
}
