import ClusterAPI
import Controller

/// One command to a running operator: one line of JSON, answered by one line of JSON.
struct ControlRequest: Hashable, Sendable, Codable {
    var command: ClusterCommand
    var namespace: String
    var name: String
}

/// Asks for an `OperatorReport`. If it names a cluster, that cluster is reconciled first.
struct ReportRequest: Hashable, Sendable, Codable {
    /// Distinguishes this request from a `ControlRequest`.
    var report = true
    var namespace: String?
    var name: String?

    var cluster: ClusterName? {
        guard let namespace, let name else { return nil }
        return ClusterName(namespace: namespace, name: name)
    }
}

/// The response to a `ControlRequest`. The command succeeded unless `failure` is set.
struct ControlReply: Hashable, Sendable, Codable {
    struct Failure: Hashable, Sendable, Codable {
        var code: String
        var what: String
        var place: String
        var remedy: String
    }

    var failure: Failure?
    var warning: String?

    func check() throws(OperatorError) {
        guard let failure else { return }
        throw OperatorError(
            OperatorError.Code(rawValue: failure.code) ?? .control,
            failure.what,
            at: failure.place,
            remedy: failure.remedy
        )
    }
}

extension ControlReply.Failure {
    init(_ error: OperatorError) {
        self.init(
            code: error.code.rawValue,
            what: error.what,
            place: error.place,
            remedy: error.remedy
        )
    }
}
