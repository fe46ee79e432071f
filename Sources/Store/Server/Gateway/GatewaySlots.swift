import NIOCore
import Synchronization

/// Limits the open calls of a member's gateways, of which each event loop has one. etcd's gateway
/// uses one gRPC connection, so `--max-concurrent-streams` applies to all its calls together.
final class GatewaySlots: Sendable {
    private struct State {
        var free: Int
        /// The gateways that have found no free slot since the last release.
        var waiting: [ObjectIdentifier: NIOLoopBound<Gateway>] = [:]
    }

    private let state: Mutex<State>

    /// - Parameter limit: Zero for none.
    init(limit: UInt32) {
        state = Mutex(State(free: limit == 0 ? Int.max : Int(limit)))
    }

    /// Takes a slot. If none is free, returns false and tells the gateway after the next release.
    func take(for gateway: NIOLoopBound<Gateway>) -> Bool {
        let id = ObjectIdentifier(gateway.value)
        return state.withLock { state in
            guard state.free > 0 else {
                state.waiting[id] = gateway
                return false
            }
            state.free -= 1
            return true
        }
    }

    func release() {
        let waiting = state.withLock { state in
            state.free += 1
            defer { state.waiting = [:] }
            return state.waiting.values
        }
        for gateway in waiting { gateway.eventLoop.execute { gateway.value.startWaitingCalls() } }
    }
}
