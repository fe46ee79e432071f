package import ClusterAPI

/// The images of a member's Pod, which its configuration records as `MemberLaunchConfig.program`.
package struct MemberImages: Hashable, Sendable {
    package struct Etcd: Hashable, Sendable {
        package let image: String
        /// From the spec: `3.5.1`, or `3.5` for any patch release.
        package let version: String
    }

    /// Holds the agent and the embedded member.
    package var agent: String
    /// Nil for the embedded engine.
    package let etcd: Etcd?

    package init(agent: String, engine: ClusterSpec.Engine) {
        self.agent = agent
        if case .etcd(let version?, _, let image?) = engine {
            etcd = Etcd(image: image, version: version)
        } else {
            etcd = nil
        }
    }

    package init(program: String) {
        let words: [String] = program.split(separator: " ").map { String($0) }
        agent = words.first ?? program
        etcd = words.count == 3 ? Etcd(image: words[1], version: words[2]) : nil
    }

    /// Separated by spaces, which no image name contains.
    package var program: String {
        guard let etcd else { return agent }
        return "\(agent) \(etcd.image) \(etcd.version)"
    }
}
