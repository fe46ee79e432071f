import EtcdProto
import GRPC
import Keyspace
import NIOCore
import SwiftProtobuf

/// The KV, Lease and Watch calls that serve one Lock or Election call, made with its client's
/// credentials. As in etcd, their errors keep the message and get the code Unknown.
///
/// They have no deadline, and unary ones are never canceled: cleaning up after a canceled outer
/// call needs their results.
final class InnerCalls {
    typealias Reply<Response> = (Result<Response, GRPCStatus>) -> Void

    let outer: ServerCall
    let loop: MemberLoop
    private let client: LocalClient
    private let origin: CallOrigin
    private var openWatch: LocalCall?
    private var isPaused = false

    /// etcd's TTL for the lease of a request that names none.
    private static let defaultTTL: Int64 = 60

    init(for outer: ServerCall, _ client: LocalClient, _ loop: MemberLoop) {
        var origin = CallOrigin()
        // `hasleader` applies when the outer call starts; a waiter outlasts a leader election.
        for (name, value) in outer.metadata where name != "hasleader" {
            origin.metadata.add(name, value)
        }
        origin.peerCertificate = outer.peerCertificate
        origin.remoteAddress = outer.remoteAddress
        self.origin = origin
        self.outer = outer
        self.client = client
        self.loop = loop
    }

    func range(_ request: RangeRequest, _ done: @escaping Reply<RangeResponse>) {
        unary("/etcdserverpb.KV/Range", request, done)
    }

    func deleteRange(_ request: DeleteRangeRequest, _ done: @escaping Reply<DeleteRangeResponse>) {
        unary("/etcdserverpb.KV/DeleteRange", request, done)
    }

    func txn(_ request: TxnRequest, _ done: @escaping Reply<TxnResponse>) {
        unary("/etcdserverpb.KV/Txn", request, done)
    }

    /// The lease with this ID, or a new one if the ID is 0.
    func lease(_ id: Int64, _ done: @escaping Reply<Int64>) {
        guard id == 0 else { return done(.success(id)) }
        var request = LeaseGrantRequest()
        request.ttl = Self.defaultTTL
        let granted: Reply<LeaseGrantResponse> = { result in done(result.map { $0.id }) }
        unary("/etcdserverpb.Lease/LeaseGrant", request, granted)
    }

    private func unary<Request: SwiftProtobuf.Message, Response: SwiftProtobuf.Message>(
        _ path: String,
        _ request: Request,
        _ done: @escaping Reply<Response>
    ) {
        switch encode(request) {
        case .failure(let status): done(.failure(status))
        case .success(let bytes):
            client.unary(path, bytes, from: origin) { result in
                switch result {
                case .success(let response): done(Response.decodedForCall(response))
                case .failure(let status): done(.failure(GRPCStatus(.unknown, status.message)))
                }
            }
        }
    }

    /// Fails once the member has stopped, because its backend may be closed.
    private func encode(_ request: some SwiftProtobuf.Message) -> Result<ByteBuffer, GRPCStatus> {
        guard !loop.isStopped else { return .failure(ServiceCalls.status(.stopped)) }
        return request.encodedForCall()
    }

    // MARK: Watching

    enum WatchUpdate {
        case events(WatchResponse)
        /// The watch has ended, and the caller must read the present state again.
        case compacted
        case failed(GRPCStatus)
    }

    /// Replaces the open watch, if there is one.
    func watch(_ creation: WatchCreateRequest, _ update: @escaping (WatchUpdate) -> Void) {
        stopWatching()
        var request = WatchRequest()
        request.createRequest = creation
        switch encode(request) {
        case .failure(let status): update(.failed(status))
        case .success(let bytes):
            let call = client.open(
                "/etcdserverpb.Watch/Watch",
                from: origin,
                onMessage: { self.received($0, update) },
                onEnd: { update(.failed(GRPCStatus(.unknown, $0.message))) }
            )
            openWatch = call
            if isPaused { call.pause() }
            call.send(bytes)
        }
    }

    private func received(_ bytes: ByteBuffer, _ update: (WatchUpdate) -> Void) {
        switch WatchResponse.decodedForCall(bytes) {
        case .failure(let status):
            stopWatching()
            update(.failed(status))
        case .success(let response):
            if response.canceled {
                stopWatching()
                let status = GRPCStatus(.unknown, response.cancelReason)
                update(response.compactRevision != 0 ? .compacted : .failed(status))
            } else if !response.events.isEmpty {
                update(.events(response))
            }
        }
    }

    func stopWatching() {
        openWatch.take()?.cancel()
    }

    /// Holds back the events of this and later watches.
    func setPaused(_ isPaused: Bool) {
        self.isPaused = isPaused
        if isPaused { openWatch?.pause() } else { openWatch?.resume() }
    }
}
