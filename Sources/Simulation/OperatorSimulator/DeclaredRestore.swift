struct DeclaredRestore {
    let id: String
    /// The path of a snapshot file.
    let file: String

    var text: String { "restore: { id: \(id), from: { file: \(file) } }" }
}
