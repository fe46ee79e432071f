/// A user's request to replace a member, and the operator's response.
package struct ReplacementStatus: Hashable, Sendable, Codable {
    /// Holds the request on Kubernetes.
    package static let annotation = "\(EtcdCluster.group)/replace-member"

    /// The member's ID. Any text after a slash distinguishes this request from earlier ones.
    package var request: String
    package var refusal: String?

    package init(request: String, refusal: String? = nil) {
        self.request = request
        self.refusal = refusal
    }

    static let fields: [StatusField] = [
        .text("request", "The request, which names a member ID."),
        .text("refusal", "Why the request was refused, if it was."),
    ]
}
