import ArgumentParser

/// `-f`, for `apply` and `delete`.
struct ManifestOptions: ParsableArguments {
    @Option(
        name: [.customShort("f"), .customLong("filename")],
        help: ArgumentHelp(
            "A manifest, a directory of manifests, or - for standard input. Can be repeated.",
            valueName: "path"
        ),
        completion: .file()
    )
    var paths: [String] = []
}
