import Testing

/// Rewording one of our messages must change no behaviour. Decisions read the kind of a
/// `Problem`.
@Suite struct ProseTests {
    /// The files that read the words of others, or of a release.
    private static let readers: [String: Set<String>] = [
        "etcd": [
            "EtcdAuth", "EtcdAuth+Users", "EtcdClient+Login", "EtcdClientError", "EtcdMembers",
            "ExitCause", "JobClient", "MembershipClient",
            "PromotionForwarder", "ReadinessProbe",
        ],
        "Kubernetes": ["APIError", "ClusterObjects+Pod"],
        "Google Cloud Storage": ["GCSFailure"],
        "libcurl and web servers": ["ConnectionFailure"],
        "S3 servers": ["S3Failure"],
        "the Swift runtime": ["WorkerProcess"],
        "a release": ["RetiredMarker"],
    ]

    @Test
    func `only allowlisted source files match on the wording of error or log messages`() throws {
        let search = /\.(contains|hasPrefix|hasSuffix|firstRange|ranges)\((of: )?"[^"]*[a-z] [a-z]/
        let allowed = Set(Self.readers.values.joined().map { "\($0).swift" })
        for file in try SourceTree.files(in: "Sources", endingIn: ".swift") {
            if allowed.contains(String(file.path.split(separator: "/").last ?? "")) { continue }
            for (number, line) in file.lines.enumerated()
            where line.contains("(\"") || line.contains("of: \"") {
                #expect(!line.contains(search), "\(file.path):\(number + 1): \(line)")
            }
        }
    }
}
