import Verbs

/// Finds the Pod behind an address, among those that the user may list.
struct PodFinder {
    private let kubectl: Kubectl
    /// kubectl's namespace options to try, widest first. Those that fail are dropped.
    private var scopes: [String]
    private var known: [String: (pod: String?, at: ContinuousClock.Instant)] = [:]

    /// A Pod on the host's network shares its address with the node's other processes.
    private static let template =
        "{range .items[*]}pod {.metadata.namespace}/{.metadata.name} "
        + #"{.spec.hostNetwork}{"\n"}{end}"#

    init(_ kubectl: Kubectl, near namespace: String) {
        self.kubectl = kubectl
        scopes = ["--all-namespaces", "--namespace=\(namespace)"]
    }

    /// Returns `NAMESPACE/NAME`.
    mutating func pod(at address: String) throws -> String? {
        guard !["", "127.0.0.1", "::1"].contains(address) else { return nil }
        // Pod addresses are reused, so cache entries expire.
        if let (pod, at) = known[address], .now - at < .seconds(60) { return pod }
        let pod = try lookUp(address)
        known[address] = (pod, .now)
        return pod
    }

    private mutating func lookUp(_ address: String) throws -> String? {
        while let scope = scopes.first {
            let selector = "--field-selector=status.podIP=\(address),status.phase=Running"
            let command = ["get", "pods", scope, selector, "--output=jsonpath=\(Self.template)"]
            let (code, output) = try kubectl.start(command, pipes: [.output, .errors]).finish()
            let lines = String(decoding: output, as: UTF8.self).split(separator: "\n")
            if code == 0 {
                let pods = lines.map { $0.split(separator: " ") }
                    .filter { $0.count > 1 && $0[0] == "pod" && $0.last != "true" }
                return pods.count == 1 ? String(pods[0][1]) : nil
            }
            scopes.removeFirst()
            if scopes.isEmpty {
                Terminal.standardError.write("warning: cannot name Pods: \(lines.last ?? "")\n")
            }
        }
        return nil
    }
}
