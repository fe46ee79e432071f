import Logging
package import NIOCore
import Synchronization
import TLS

/// Logs rejected connections, at a rate that a retrying client cannot raise.
final class RejectionLog: Sendable {
    private let logger: Logger
    private let throttle = Mutex(LogThrottle())

    init(logger: Logger) {
        self.logger = logger
    }

    /// The message and its keys are etcd's.
    func report(_ reason: String, side: TLSFlags.Side, remote: String) {
        let key = "\(side) \(reason)"
        let now = NIODeadline.now()
        guard let suppressed = throttle.withLock({ $0.admit(key, at: now) }) else { return }
        let error = Self.withEtcdWording(reason)
        var metadata: Logger.Metadata = ["remote-addr": "\(remote)", "error": "\(error)"]
        if suppressed > 0 { metadata["suppressed"] = "\(suppressed)" }
        logger.warning("rejected connection on \(side) endpoint", metadata: metadata)
    }

    func reportLimit(_ limit: Int, busiest: () -> String) {
        guard throttle.withLock({ $0.admit("limit \(limit)", at: .now()) }) != nil else { return }
        let metadata: Logger.Metadata = [
            "limit": "\(limit)", "busiest-addr": "\(busiest())",
            "remedy": "restart the client at that address, or raise the open file limit",
        ]
        logger.warning("too many client connections", metadata: metadata)
    }

    /// Runbooks and etcd's own tests search the log for these two phrases.
    private static func withEtcdWording(_ reason: String) -> String {
        if let alert = reason.firstRange(of: TLSError.alertWords) {
            return "remote error: tls: \(reason[alert.upperBound...])"
        }
        if TLSError.notAllowedWords.contains(where: { reason.contains($0) }) {
            return "client certificate authentication failed: \(reason)"
        }
        return reason
    }
}

/// Admits each distinct line once per period, so that a frequent one does not hide a rare one.
package struct LogThrottle: Sendable {
    package static let period = TimeAmount.seconds(10)
    package static let maxLines = 20

    private var periodEnd = NIODeadline.distantPast
    private var logged: Set<String> = []
    private var suppressed = 0

    package init() {}

    /// Returns nil if the line must be dropped, else the number dropped since the last one.
    package mutating func admit(_ line: String, at now: NIODeadline) -> Int? {
        if now >= periodEnd {
            periodEnd = now + Self.period
            logged = []
        }
        guard logged.count < Self.maxLines, logged.insert(line).inserted else {
            suppressed += 1
            return nil
        }
        defer { suppressed = 0 }
        return suppressed
    }
}
