package import ArgumentParser

/// The arguments that tell a command where its clusters are: locally or on Kubernetes. Each command
/// refines this protocol with the operations that it needs.
package protocol Backend: ParsableArguments {
    static var kind: BackendKind { get }
    /// Shell completion for cluster names.
    static var clusterNames: CompletionKind? { get }
    /// Shell completion for cluster and member names.
    static var memberNames: CompletionKind? { get }
}

package enum BackendKind: String, Sendable {
    /// `etcd-operator`, which reads a state directory.
    case local
    /// The plugin, which runs kubectl.
    case kubectl

    package var program: String { self == .local ? "etcd-operator" : "kubectl etcd-operator" }

    /// A verb's name and help, as this backend's program shows them.
    ///
    /// - Parameter discussion: A paragraph whose first line is `[local]` or `[kubectl]` is shown
    ///   only for that backend. Examples are written for `etcd-operator`.
    func command(
        _ name: String,
        _ abstract: String,
        _ discussion: String = "",
        aliases: [String] = [],
        subcommands: [any ParsableCommand.Type] = []
    ) -> CommandConfiguration {
        let paragraphs = discussion.split(separator: "\n\n")
            .map { $0.trimmingPrefix("[\(rawValue)]\n") }
            .filter { !$0.hasPrefix("[") }
        return CommandConfiguration(
            commandName: name,
            abstract: abstract,
            discussion: paragraphs.joined(separator: "\n\n")
                .replacing("etcd-operator ", with: "\(program) "),
            subcommands: subcommands,
            aliases: aliases
        )
    }
}
