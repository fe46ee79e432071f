package import NIOCore
package import Prometheus

/// Counts the calls of one method. Confined to the event loop that serves them.
package final class MethodMetrics {
    package private(set) var started = 0
    package private(set) var messagesReceived = 0
    package private(set) var messagesSent = 0
    /// Sizes of uncompressed messages, without framing.
    package private(set) var bytesReceived = 0
    package private(set) var bytesSent = 0
    /// Seconds from the start of each call to its end; nil if calls are not timed.
    package private(set) var durations: Histogram?
    /// Indexed by status code.
    private var ended = [Int](repeating: 0, count: GRPCCode.allCases.count)
    private let isTimed: Bool
    private let onStart: ((ServerCall) -> Void)?
    private let onEnd: ((ServerCall, Outcome) -> Void)?
    private var lastSentSize = 0
    /// Called with each request of a stream.
    package var onReceived: ((ServerStream, ByteBuffer) -> Void)?
    /// Called with the size of each response of a stream.
    package var onSent: ((ServerStream, Int) -> Void)?

    package struct Outcome {
        package let code: GRPCCode
        package let seconds: Double
        /// The size of a unary call's response; 0 if it failed.
        package let responseSize: Int
    }

    /// Without a histogram and `onEnd`, calls never read the clock. A unary call still has its
    /// request in `onEnd`.
    package init(
        durations: Histogram?,
        onStart: ((ServerCall) -> Void)? = nil,
        onEnd: ((ServerCall, Outcome) -> Void)? = nil
    ) {
        self.durations = durations
        self.onStart = onStart
        self.onEnd = onEnd
        isTimed = durations != nil || onEnd != nil
    }

    package func handled(_ code: GRPCCode) -> Int { ended[code.rawValue] }

    /// Wraps `method` so that its calls are counted.
    package func measuring(_ method: GRPCMethod) -> GRPCMethod {
        switch method {
        case .unary(let handler):
            return .unary { call in
                self.begin(call)
                self.received(call.request)
                handler(call)
            }
        case .streaming(let handler):
            return .streaming { stream in
                self.begin(stream)
                handler(stream)
            }
        }
    }

    private func begin(_ call: ServerCall) {
        started += 1
        call.metrics = self
        if isTimed { call.startTime = .now() }
        onStart?(call)
    }

    func received(_ message: ByteBuffer) {
        messagesReceived += 1
        bytesReceived += message.readableBytes
    }

    func sent(_ message: OutgoingMessage) {
        messagesSent += 1
        bytesSent += message.size
        lastSentSize = message.size
    }

    func finished(_ call: ServerCall, _ code: GRPCCode) {
        ended[code.rawValue] += 1
        guard let start = call.startTime else { return }
        let elapsed: TimeAmount = NIODeadline.now() - start
        let seconds = Double(elapsed.nanoseconds) / 1e9
        durations?.observe(seconds)
        let size = code == .ok ? lastSentSize : 0
        onEnd?(call, Outcome(code: code, seconds: seconds, responseSize: size))
    }
}
