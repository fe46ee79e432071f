import CTLS
import Dispatch
import Glibc
import Synchronization

/// Why a server cannot start.
package struct ListenError: Error, Sendable, CustomStringConvertible {
    package let description: String
}

/// Accepts TCP connections and serves each on its own thread.
final class Listener: Sendable {
    private struct Client {
        let descriptor: Int32
        var isAuthenticated = false
    }

    private struct State {
        var isStopped = false
        /// Oldest first. A client is removed before its descriptor is closed and can be reused.
        var clients: [Client] = []
    }

    private static let connectionLimit = 64

    let port: Int
    private let descriptor: Int32
    private let state = Mutex(State())

    init(host: String?, port: Int) throws(ListenError) {
        let address: String = host ?? ""
        let action = "cannot listen on \(host ?? "*"):\(port)"
        guard let number = UInt16(exactly: port) else {
            throw ListenError(description: "\(action): the port must be between 0 and 65535")
        }
        let descriptor = unsafe ctls_listen(address, number)
        guard descriptor >= 0 else { throw ListenError(description: "\(action): \(lastError())") }
        self.descriptor = descriptor
        self.port = Int(ctls_port(descriptor))
    }

    /// With a context, `serve` gets only connections whose client is authenticated.
    func start(
        context: TLSContext?,
        onError: @escaping @Sendable (String) -> Void,
        serve: @escaping @Sendable (Connection) -> Void
    ) {
        // A new serial queue gets a thread however many others are blocked.
        DispatchQueue(label: "listener").async { [self] in
            while !isStopped {
                let client = ctls_accept(descriptor)
                if client < 0 {
                    if !isStopped { onError("cannot accept on port \(port): \(lastError())") }
                } else if admit(client) {
                    DispatchQueue(label: "connection").async { [self] in
                        run(client, context, onError, serve)
                        release(client)
                    }
                } else {
                    _ = close(client)
                    if !isStopped { onError("port \(port) has too many connections") }
                }
            }
            _ = close(descriptor)
        }
    }

    func stop() {
        state.withLock { state in
            guard !state.isStopped else { return }
            state.isStopped = true
            ctls_interrupt(descriptor)
            for client in state.clients { ctls_interrupt(client.descriptor) }
        }
    }

    private var isStopped: Bool { state.withLock { $0.isStopped } }

    /// At the limit the oldest unauthenticated client is dropped, so that idle connections cannot
    /// lock out the operator or fail a liveness probe.
    private func admit(_ client: Int32) -> Bool {
        state.withLock { state -> Bool in
            guard !state.isStopped else { return false }
            if state.clients.count >= Listener.connectionLimit {
                let oldest = state.clients.firstIndex { !$0.isAuthenticated }
                guard let oldest else { return false }
                ctls_interrupt(state.clients.remove(at: oldest).descriptor)
            }
            state.clients.append(Client(descriptor: client))
            return true
        }
    }

    private func run(
        _ client: Int32,
        _ context: TLSContext?,
        _ onError: (String) -> Void,
        _ serve: (Connection) -> Void
    ) {
        guard let connection = Connection(descriptor: client, context: context) else {
            return onError("cannot serve a client on port \(port): \(lastError())")
        }
        if context != nil {
            connection.setDeadline(seconds: 10)
            guard connection.handshake() else {
                return onError("TLS handshake on port \(port) failed: \(lastError())")
            }
            markAuthenticated(client)
        }
        serve(connection)
    }

    private func markAuthenticated(_ client: Int32) {
        state.withLock { state in
            let index = state.clients.firstIndex { $0.descriptor == client }
            if let index { state.clients[index].isAuthenticated = true }
        }
    }

    private func release(_ client: Int32) {
        state.withLock { state in state.clients.removeAll { $0.descriptor == client } }
        _ = close(client)
    }
}
