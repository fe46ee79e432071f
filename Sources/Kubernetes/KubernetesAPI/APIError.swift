package import ClusterAPI

package struct APIError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The HTTP status, or 0 without a usable response: a write may then have been applied.
    package let status: Int
    /// The server's reason, such as `AlreadyExists`; empty if it gave none.
    package let reason: String
    /// The server's message, or the cause of the failure.
    package let message: Quotation
    /// The failed request, such as `get pods default/orders-0`.
    package var request = ""

    package init(status: Int, reason: String = "", message: String) {
        self.status = status
        self.reason = reason
        self.message = Quotation(message)
    }

    package var isNotFound: Bool { status == 404 }
    /// A stale `resourceVersion`, a failed precondition, or a name that exists already.
    package var isConflict: Bool { status == 409 }
    /// Kubernetes gives this refusal no reason of its own. Were it reworded, it would count as any
    /// other refusal, which only makes the operator wait.
    package var exceedsQuota: Bool { status == 403 && message.contains("exceeded quota") }

    package func naming(_ request: String) -> APIError {
        var error = self
        error.request = request
        return error
    }

    package var description: String {
        // Without a response, the words are our own.
        let cause = status == 0 ? message.text : "\(message) (HTTP \(status))"
        return request.isEmpty ? cause : "cannot \(request): \(cause)"
    }
}
