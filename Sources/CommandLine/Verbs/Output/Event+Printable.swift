package import ClusterAPI

extension Event: Printable {
    package static func headings(wide: Bool) -> [String] {
        wide
            ? ["TIME", "TYPE", "REASON", "CLUSTER", "COUNT", "MESSAGE"]
            : ["TIME", "TYPE", "REASON", "CLUSTER", "MESSAGE"]
    }

    package func cells(wide: Bool) -> [String] {
        let seconds = Timestamp(seconds: time.seconds).description
        return wide
            ? [seconds, type.rawValue, reason, cluster, "\(count)", message]
            : [seconds, type.rawValue, reason, cluster, repeated]
    }

    package var namespace: String { cluster.split(separator: "/").first.map(String.init) ?? "" }

    package var reference: String { "event/\(cluster)/\(reason)" }

    package var tree: FieldTree { FieldTree(encoding: self) }

    /// The message, with its repeat count: `(12 times in 5m)`.
    package var repeated: String {
        guard count > 1 else { return message }
        let span = Duration.seconds(time.seconds - (firstTime ?? time).seconds)
        return "\(message) (\(count) times\(span > .zero ? " in \(span.text)" : ""))"
    }
}
