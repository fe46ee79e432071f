package import NIOCore

/// Serves calls whose connections are on another event loop, which does their TLS, HTTP/2 and
/// system calls. Confined to the loop of the methods; `RelayRouter` is its counterpart.
///
/// As with local calls, custom trailers and `sendHeaders` do not reach the client.
package final class RelayServer {
    /// The information that the other loop needs to create its `RelayRouter`.
    package struct Address: Sendable {
        let methods: [String: (index: Int, isUnary: Bool)]
        let inbox: LoopInbox
        let server: NIOLoopBound<RelayServer>
        let router: NIOLoopBoundBox<RelayRouter?>
    }

    let maxRequestSize: Int
    let outbox: RelayOutbox<RelayResponse>
    private let methods: [(path: String, method: GRPCMethod)]
    private let inbox: LoopInbox
    private let router: NIOLoopBoundBox<RelayRouter?>
    /// Indexed by slot.
    private var calls: [RelayedCall?] = []

    /// - Parameter configuration: Supplies the methods and the request size limit.
    /// - Parameter paths: The methods to offer. Unknown paths are skipped.
    package init(
        _ configuration: GRPCServerConfiguration,
        paths: [String],
        inbox: LoopInbox,
        connectionLoop: any EventLoop
    ) {
        maxRequestSize = configuration.maxReceiveMessageSize
        methods = paths.compactMap { path in configuration.router.method(path).map { (path, $0) } }
        self.inbox = inbox
        let router = NIOLoopBoundBox<RelayRouter?>.makeEmptyBox(eventLoop: connectionLoop)
        self.router = router
        outbox = RelayOutbox(on: inbox.eventLoop) { batch in
            connectionLoop.execute { router.value?.receive(batch) }
        }
    }

    package var address: Address {
        var table: [String: (index: Int, isUnary: Bool)] = [:]
        for (index, entry) in methods.enumerated() {
            switch entry.method {
            case .unary: table[entry.path] = (index, true)
            case .streaming: table[entry.path] = (index, false)
            }
        }
        let server = NIOLoopBound(self, eventLoop: inbox.eventLoop)
        return Address(methods: table, inbox: inbox, server: server, router: router)
    }

    /// Cancels the open calls. Close the inbox first, so that no others follow.
    package func cancelAll() {
        for call in calls { call?.cancel(nil) }
    }

    func receive(_ batch: [RelayRequest]) {
        for request in batch {
            switch request {
            case .unary(let slot, let method, let origin, let message):
                open(slot, method, origin, request: message)
            case .open(let slot, let method, let origin): open(slot, method, origin, request: nil)
            case .message(let slot, let message): calls[slot]?.served?.received(message: message)
            case .endOfRequests(let slot): calls[slot]?.served?.receivedEnd()
            case .written(let slot, let received, let buffered):
                calls[slot]?.wrote(received - buffered)
            case .cancel(let slot, let status): calls[slot]?.cancel(status)
            }
        }
    }

    private func open(_ slot: Int, _ index: Int, _ origin: CallOrigin, request: ByteBuffer?) {
        let call = RelayedCall(slot, methods[index].path, origin, self)
        while calls.count <= slot { calls.append(nil) }
        calls[slot] = call
        switch methods[index].method {
        case .unary(let handler):
            let unary = UnaryCall(call, request: request, handler)
            call.served = unary
            unary.receivedEnd()
        case .streaming(let handler):
            let stream = ServerStream(call)
            call.served = stream
            handler(stream)
        }
    }

    fileprivate func remove(_ slot: Int) { calls[slot] = nil }
}

/// Stands in for the client of one relayed call.
private final class RelayedCall: IndirectClient {
    let path: String
    let origin: CallOrigin
    /// Nil once the call has ended; its slot may then belong to another call.
    var served: ServerCall?
    private let slot: Int
    private let server: RelayServer
    private var sentBytes = 0
    private var writtenBytes = 0
    private var consumedBytes = 0

    init(_ slot: Int, _ path: String, _ origin: CallOrigin, _ server: RelayServer) {
        self.slot = slot
        self.path = path
        self.origin = origin
        self.server = server
    }

    var maxRequestSize: Int { server.maxRequestSize }
    var bufferedBytes: Int { sentBytes - writtenBytes }

    func enqueue(_ response: OutgoingMessage) {
        sentBytes += response.size
        server.outbox.append(.message(slot: slot, response))
    }

    func consumed(_ count: Int) {
        consumedBytes += count
        guard consumedBytes >= RelayWindow.step, served != nil else { return }
        server.outbox.append(.consumed(slot: slot, consumedBytes))
        consumedBytes = 0
    }

    func end(_ status: GRPCStatus) {
        guard served != nil else { return }
        served = nil
        server.remove(slot)
        server.outbox.append(.end(slot: slot, status))
    }

    func drainConnection() {
        if served != nil { server.outbox.append(.drain(slot: slot)) }
    }

    func wrote(_ total: Int) {
        writtenBytes = total
        (served as? ServerStream)?.onWritable?()
    }

    func cancel(_ status: GRPCStatus?) {
        guard let call = served else { return }
        if let status { return call.abort(status) }
        call.cancel()
        end(GRPCStatus(.cancelled, "context canceled"))
    }
}
