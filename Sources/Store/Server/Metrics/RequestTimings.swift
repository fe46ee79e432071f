import Encoding
import GRPC
import NIOCore
import Prometheus

/// Times unary calls from their arrival to their response, and logs the slow ones.
final class RequestTimings {
    typealias Observer = (ServerCall, MethodMetrics.Outcome) -> Void

    private let slow: SlowRequestLog
    /// By etcd's name for the type of request.
    private var requests: [String: OutcomeDurations] = [:]
    private let ranges = OutcomeDurations(doublingFrom: 0.0001, count: 20)

    init(_ slow: SlowRequestLog) {
        self.slow = slow
    }

    func observer(of path: String) -> Observer {
        let type = Self.type(of: path)
        let usual = type.map(durations)
        let (isRange, isTxn) = (type == "Range", type == "Txn")
        let readOnly = isTxn ? durations("ReadonlyTxn") : usual
        return { [slow, ranges] call, outcome in
            guard let call = call as? UnaryCall else { return }
            let isRead = isRange || isTxn && Self.isReadOnly(txn: call.request)
            let isSuccess = outcome.code == .ok
            (isRead ? readOnly : usual)?.observe(outcome.seconds, isSuccess: isSuccess)
            if isRange { ranges.observe(outcome.seconds, isSuccess: isSuccess) }
            slow.noteCall(call, outcome, isRead: isRead)
        }
    }

    private func durations(_ type: String) -> OutcomeDurations {
        let durations = requests[type] ?? OutcomeDurations(doublingFrom: 0.001, count: 14)
        requests[type] = durations
        return durations
    }

    /// Nil for the methods that etcd does not time.
    private static func type(of path: String) -> String? {
        let name = String(path.split(separator: "/").last ?? "")
        if path.hasPrefix("/etcdserverpb.KV/") { return name == "Compact" ? "Compaction" : name }
        if path.hasPrefix("/etcdserverpb.Auth/") {
            return name.hasPrefix("Auth") ? name : "Auth" + name
        }
        return ["LeaseGrant", "LeaseRevoke", "Alarm"].contains(name) ? name : nil
    }

    /// Whether every operation (fields 2 and 3) of an encoded transaction is a range (field 1).
    private static func isReadOnly(txn: ByteBuffer) -> Bool {
        let bytes = txn.readableBytesUInt8Span
        var scanner = FieldScanner(bytes, 0..<bytes.count)
        while !scanner.isAtEnd {
            guard let field = scanner.next(bytes) else { return false }
            guard field.number == 2 || field.number == 3 else { continue }
            guard case .bytes(let operation) = field.value, !operation.isEmpty,
                bytes[operation.lowerBound] >> 3 == 1
            else { return false }
        }
        return true
    }

    func export(to out: inout Exposition) {
        out.begin("etcd_server_request_duration_seconds", .histogram, "Duration of requests.")
        for (type, durations) in requests.sorted(by: { $0.key < $1.key }) {
            durations.export([("type", type)], to: &out)
        }
        out.begin(
            "etcd_server_range_duration_seconds",
            .histogram,
            "Duration of Range calls, including the wait for ReadIndex."
        )
        ranges.export([], to: &out)
        out.counter(
            "etcd_server_slow_apply_total",
            slow.slowApplies,
            "Commands and reads that took longer than --warning-apply-duration."
        )
    }
}
