import Dispatch
import EtcdProto
import GRPC
import Keyspace
import Logging
import Member
import NIOCore
import Raft
import SwiftProtobuf

/// `etcdserverpb.Watch`: connects client streams to the `WatchHub`.
///
/// A turn's events are queued before its reads are served, and go out with the turn's responses in
/// one flush per connection.
final class WatchService {
    private let calls: ServiceCalls
    private let progressInterval: Int64
    private let hub: WatchHub
    private var messages: WatchMessages
    private var sessions: [WatchStreamID: WatchSession] = [:]
    private var isCatchUpDue = false

    /// Ends the watches from before authentication was turned on. After Unavailable, Go's client
    /// resumes them, and first logs in if it has a password.
    private static let loginNeeded = GRPCStatus(.unavailable, EtcdError.userEmpty.message)

    init(_ calls: ServiceCalls, maxRequestBytes: Int, progressNanoseconds: Int64) {
        self.calls = calls
        progressInterval = progressNanoseconds
        hub = WatchHub(revision: calls.member.keyspace.revision)
        messages = WatchMessages(
            clusterID: calls.member.clusterID,
            memberID: calls.member.memberID,
            mostBytes: maxRequestBytes,
            meter: hub.meter
        )
        calls.member.keyspace.watchers = hub
        hub.meter.onInterval = { [weak loop = calls.loop] in loop?.sendExtraHeartbeats() }
        calls.loop.onChanges = { [weak self] in self?.publish($0) }
        calls.loop.onEarlyChanges = { [weak self] in self?.prepare($0) }
        calls.loop.onAuthChanged = { [weak self] in self?.endRevoked() }
        calls.loop.onBehind = { [weak self] in self?.sendAway() }
        calls.loop.onRemoved = { [weak self] in self?.reportResumeRevisions() }
        calls.loop.onReopened = { [weak self] in self?.restore() }
    }

    func method(_ name: Substring) -> GRPCMethod? {
        name == "Watch" ? calls.streaming(open) : nil
    }

    var statistics: WatchStatistics { hub.statistics }

    func follow(_ budget: MemoryBudget) {
        hub.limit(allBytes: budget.watchBytes, previousBytes: budget.heldBytes)
    }

    /// The streams that have watches, and how many.
    var counts: [(stream: ServerStream, count: Int)] {
        sessions.values.map { (stream: $0.stream, count: hub.watchCount(on: $0.id)) }
            .filter { $0.count > 0 }
    }

    /// Ends all streams, so that clients look for another member.
    func stop() {
        reportResumeRevisions()
        for session in sessions.values { end(session, ServiceCalls.status(.stopped)) }
    }

    /// Closes all streams so that clients resume at another member. Those that require a leader get
    /// `noLeader` instead.
    private func sendAway() {
        reportResumeRevisions()
        for session in sessions.values {
            let needsLeader = session.stream.requiresLeader
            session.stream.drainConnection()
            end(session, needsLeader ? ServiceCalls.status(.noLeader) : ClientGate.tryElsewhere)
        }
    }

    private func reportResumeRevisions() {
        for id in sessions.keys { hub.reportResumeRevision(on: id) }
        send()
    }

    /// Ends the streams that watch keys which their user may no longer read. Canceling one watch
    /// would close its channel in Go's client without an error.
    private func endRevoked() {
        let auth = calls.member.keyspace.auth
        guard auth.isEnabled else { return }
        for session in sessions.values {
            let ranges = hub.watchedRanges(on: session.id)
            if ranges.isEmpty { continue }
            let user = calls.auth.name(of: session.stream)
            if user.isEmpty {
                hub.reportResumeRevision(on: session.id)
                send()
                end(session, Self.loginNeeded)
                continue
            }
            let reader = AuthIdentity(name: user, revision: auth.revision)
            do throws(EtcdError) {
                for range in ranges { try auth.check(.read, range, by: reader) }
            } catch {
                end(session, ServiceCalls.status(.permissionDenied))
            }
        }
    }

    // MARK: The member

    private func publish(_ transactions: [[Change]]) {
        hub.publish(transactions, calls.member.keyspace)
        send()
    }

    private func prepare(_ changes: [Change]) {
        hub.prepare(changes, calls.member.keyspace)
    }

    private func restore() {
        endRevoked()
        calls.member.keyspace.watchers = hub
        hub.restore(calls.member.keyspace)
        send()
    }

    private func catchUp() {
        if let prefetch = hub.catchUp(calls.member.keyspace) {
            // All watchers are one party, since they share each slice.
            calls.loop.prefetch(prefetch, for: .connection(nil)) { self.catchUp() }
        } else {
            isCatchUpDue = false
        }
        send()
    }

    /// Sends the hub's replies, and schedules a catch-up if any watcher is behind.
    private func send() {
        let term = calls.member.term.rawValue
        for reply in hub.takeReplies() {
            if case .events(let events) = reply.content { Self.freeInBackgroundIfLarge(events) }
            if case .compacted(let next) = reply.content,
                next > calls.member.keyspace.compactRevision
            {
                calls.loop.logger.warning(
                    "canceled a watch as compacted: the previous values would not fit the memory",
                    metadata: ["revision": "\(next - 1)"]
                )
            }
            guard let session = sessions[reply.stream] else { continue }
            messages.encode(reply, term: term) { session.stream.send($0) }
        }
        guard hub.isBehind, !isCatchUpDue else { return }
        isCatchUpDue = true
        calls.loop.perform { self.catchUp() }
    }

    /// Keeps the last reference on another thread, so that freeing them does not block the loop.
    private static func freeInBackgroundIfLarge(_ events: WatchEvents) {
        guard events.list.count > 50_000 else { return }
        DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(10)) {
            withExtendedLifetime(events) {}
        }
    }

    // MARK: Clients

    private func open(_ stream: ServerStream) {
        let session = WatchSession(stream, hub.openStream())
        sessions[session.id] = session
        stream.onCancel = { self.close(session) }
        stream.onWritable = { self.wrote(session) }
        // As in etcd, the stream stays open after the client half-closes, so there is no `onEnd`.
        stream.onMessage = { self.received($0, session) }
    }

    private func received(_ bytes: ByteBuffer, _ session: WatchSession) {
        let request: WatchRequest
        do {
            request = try WatchRequest(
                serializedBytes: Array(buffer: bytes),
                options: .clientRequest
            )
        } catch {
            // Uses grpc-go's message prefix.
            let text = "grpc: failed to unmarshal the received message: \(error)"
            return end(session, GRPCStatus(.internalError, text))
        }
        switch request.requestUnion {
        case .createRequest(let creation):
            let watch = Watch(creation)
            hub.create(watch, on: session.id, denial: denial(of: watch, session.stream))
            if creation.progressNotify { scheduleReport(session) }
        case .cancelRequest(let cancellation):
            hub.cancel(cancellation.watchID, on: session.id)
        case .progressRequest: hub.requestProgress(on: session.id)
        case nil: break
        }
        send()
        if hub.isFull(session.id) { session.setPaused(true) }
    }

    /// The reason has the form of a Go gRPC error, which clients compare to decide whether to log
    /// in again.
    private func denial(of watch: Watch, _ call: ServerCall) -> String? {
        do throws(EtcdError) {
            let reader = try calls.auth.reader(of: call)
            try calls.member.keyspace.auth.check(.read, watch.range, by: reader)
            return nil
        } catch {
            let status = ServiceCalls.status(error)
            return "rpc error: code = \(status.code.name) desc = \(status.message)"
        }
    }

    private func wrote(_ session: WatchSession) {
        hub.queued(session.stream.bufferedBytes, on: session.id)
        if !hub.isFull(session.id) { session.setPaused(false) }
        send()
    }

    private func end(_ session: WatchSession, _ status: GRPCStatus) {
        close(session)
        session.stream.finish(status)
    }

    private func close(_ session: WatchSession) {
        session.stream.onMessage = nil
        session.stream.onWritable = nil
        session.report?.cancel()
        session.report = nil
        hub.closeStream(session.id)
        sessions[session.id] = nil
    }

    /// Each stream gets a fixed interval with random jitter, so that streams do not all report at
    /// once.
    private func scheduleReport(_ session: WatchSession) {
        guard session.report == nil else { return }
        let interval = progressInterval + Int64.random(in: 0...progressInterval / 10)
        report(session, every: .nanoseconds(interval))
    }

    private func report(_ session: WatchSession, every interval: TimeAmount) {
        session.report = calls.loop.eventLoop.assumeIsolated().scheduleTask(in: interval) {
            self.hub.reportProgress(on: session.id)
            self.send()
            self.report(session, every: interval)
        }
    }
}
