import GRPC
import Keyspace
import Logging
import NIOCore

/// Logs slow calls and commands with etcd's messages and fields. Nothing is decoded or formatted
/// for a fast one.
final class SlowRequestLog {
    private let logger: Logger
    private let auth: Authenticator
    private let callSeconds: Double
    private let applySeconds: Double
    private(set) var slowApplies = 0

    init(_ settings: Settings, _ auth: Authenticator, logger: Logger) {
        self.auth = auth
        self.logger = logger
        callSeconds = Double(settings.slowRequestNanoseconds) / 1e9
        applySeconds = Double(settings.slowApplyNanoseconds) / 1e9
    }

    /// As in etcd, a slow read also counts as a slow apply.
    func noteCall(_ call: UnaryCall, _ outcome: MethodMetrics.Outcome, isRead: Bool) {
        let isSlowRead = isRead && outcome.seconds > applySeconds
        guard isSlowRead || outcome.seconds > callSeconds else { return }
        let content = RequestText.call(call.path, call.request)
        if isSlowRead {
            var fields: Logger.Metadata = [
                "prefix": call.path.hasSuffix("Txn") ? "read-only txn " : "read-only range ",
                "request": "\(content)", "response": "size:\(outcome.responseSize)",
                "remote": "\(call.remoteText)", "user": "\(auth.name(of: call))",
            ]
            if outcome.code != .ok { fields["error"] = "\(outcome.code.name)" }
            logSlowApply(outcome.seconds, fields)
        }
        guard outcome.seconds > callSeconds else { return }
        let start = WallClock.milliseconds() - Int64(outcome.seconds * 1_000)
        logger.warning(
            "request stats",
            metadata: [
                "start time": "\(WallClock.text(milliseconds: start))",
                "time spent": Self.text(outcome.seconds),
                "remote": "\(call.remoteText)",
                "user": "\(auth.name(of: call))",
                "response type": "\(call.path)",
                "request size": "\(call.request.readableBytes)",
                "response size": "\(outcome.responseSize)",
                "request content": "\(content)",
            ]
        )
    }

    func noteCommand(
        _ command: LogRequest,
        named name: @autoclosure () -> String,
        _ seconds: Double,
        _ failure: EtcdError?
    ) {
        guard seconds > applySeconds else { return }
        let text = RequestText.command(command.data, named: name())
        var fields: Logger.Metadata = ["prefix": "", "request": "\(text)"]
        if let failure { fields["error"] = "\(failure.message)" }
        logSlowApply(seconds, fields)
    }

    private func logSlowApply(_ seconds: Double, _ fields: Logger.Metadata) {
        slowApplies += 1
        var fields = fields
        fields["took"] = Self.text(seconds)
        fields["expected-duration"] = Self.text(applySeconds)
        logger.warning("apply request took too long", metadata: fields)
    }

    /// A duration that Go parses, such as `100ms` or `102.5ms`.
    private static func text(_ seconds: Double) -> Logger.MetadataValue {
        let micro = Int64((seconds * 1e6).rounded())
        return micro % 1_000 == 0 ? "\(micro / 1_000)ms" : "\(Double(micro) / 1_000)ms"
    }
}
