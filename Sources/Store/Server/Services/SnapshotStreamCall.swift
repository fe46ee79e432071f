import GRPC
import Keyspace
import Logging
import Member
import NIOCore
import NIOPosix

/// One call of `Maintenance.Snapshot`: streams the keyspace as an etcd database file, followed by
/// its checksum.
///
/// Each piece is made from a view once the client has taken most of the previous ones. An open view
/// makes the database grow with every write. Beyond `mostPinnedBytes`, the remaining pages move to
/// a file, so that a slow client costs disk space only for a while, and no memory.
///
///     waiting -> (a free view) -> reading <-> sending -> over
final class SnapshotStreamCall {
    private let stream: ServerStream
    private let loop: MemberLoop
    /// Why the client may not have the present data. Users can change while the call waits.
    private let denial: () -> EtcdError?
    /// What the operator asked for: `users` for the auth data alone, or `described` for a
    /// `SnapshotDescription`. Upstream etcd ignores it.
    private let content: String?
    private var snapshot: OutgoingSnapshot?
    /// The snapshot's view, until that is closed.
    private var held: (view: any BackendView, mostPinned: Int64)?
    /// Another thread is using the snapshot.
    private var isBusy = false
    private var isOver = false
    /// A slot of `snapshotFiles`.
    private var holdsSlot = false
    private var timer: Scheduled<Void>?
    private let startTime = NIODeadline.now()
    private var lastRead = NIODeadline.now()

    /// The call fails if the client reads nothing for this long, since its slot blocks other
    /// snapshots.
    private static let readTimeout = TimeAmount.minutes(10)
    /// The next piece is read when fewer bytes than this are unsent.
    private static let unsentBytes = 512 << 10

    init(_ stream: ServerStream, _ loop: MemberLoop, denial: @escaping () -> EtcdError?) {
        self.denial = denial
        self.stream = stream
        self.loop = loop
        content = stream.metadata["snapshot-content"]
    }

    func start() {
        stream.onCancel = { self.end() }
        stream.onWritable = { self.sendMore() }
        let hasSlot = loop.snapshotFiles.take {
            self.holdsSlot = true
            guard !self.isOver else { return self.discard() }
            // Flush first, so that the snapshot includes all writes acknowledged before the call.
            self.loop.flushBackend { self.loop.perform { self.open() } }
        }
        if !hasSlot { fail(.tooManyRequests) }
    }

    private func open() {
        guard !isOver else { return discard() }
        if let error = denial() { return fail(error) }
        let backend = loop.backend.backend
        let whole: any BackendView
        do throws(BackendError) {
            whole = try backend.openView()
        } catch {
            return fail(backend: error)
        }
        let view = content == "users" ? UsersView(of: whole) : whole
        held = (whole, backend.mostPinnedBytes)
        work { [spool = loop.spool, isDescribed = content == "described"] in
            try OutgoingSnapshot(of: view, isDescribed: isDescribed, spool: spool)
        } then: { snapshot in
            self.snapshot = snapshot
            self.lastRead = .now()
            self.watchClient()
        }
    }

    /// A client that reads nothing causes no other event.
    private func watchClient() {
        guard !isOver else { return }
        guard NIODeadline.now() - lastRead < Self.readTimeout else { return fail(.timeout) }
        timer = loop.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(200)) {
            self.watchClient()
            self.sendMore()
        }
    }

    private func sendMore() {
        guard let snapshot, !isBusy, !isOver else { return }
        if pinsTooMuch() {
            return work(snapshot.releaseView) { (self.held, self.lastRead) = (nil, .now()) }
        }
        guard !isOver, stream.bufferedBytes < Self.unsentBytes else { return }
        lastRead = .now()
        work(snapshot.next) { responses in
            for response in responses { self.stream.send(response) }
            guard responses.isEmpty, !self.isOver else { return }
            if self.content != "users" {
                self.loop.backend.timings.snapshots.observe(self.startTime.secondsAgo)
            }
            self.end()
            self.stream.finish(.ok)
        }
    }

    private func pinsTooMuch() -> Bool {
        guard let (view, mostPinned) = held else { return false }
        do throws(BackendError) {
            return try loop.backend.backend.bytesPinned(by: view) > mostPinned
        } catch {
            fail(backend: error)
            return false
        }
    }

    private func fail(backend error: BackendError) {
        fail(.snapshot(error))
        // A stopping member closes its backend before its calls end.
        if error.kind != .closed { loop.fail(.backend(error)) }
    }

    private func fail(_ error: EtcdError) {
        guard !isOver else { return }
        end()
        stream.finish(ServiceCalls.status(error))
    }

    private func end() {
        isOver = true
        held = nil
        snapshot?.cancel()
        timer?.cancel()
        timer = nil
        stream.onCancel = nil
        stream.onWritable = nil
        discard()
    }

    /// Closes the snapshot and releases its slot, unless another thread is still using it.
    private func discard() {
        guard !isBusy else { return }
        if let snapshot = exchange(&snapshot, with: nil) {
            NIOThreadPool.singleton.submit { _ in snapshot.close() }
        }
        if exchange(&holdsSlot, with: false) { loop.snapshotFiles.release() }
    }

    /// Runs `body` on another thread, and continues the call with its result.
    private func work<Value: Sendable>(
        _ body: @escaping @Sendable () throws -> Value,
        then done: @escaping (Value) -> Void
    ) {
        isBusy = true
        NIOThreadPool.singleton.runIfActive(eventLoop: loop.eventLoop, body)
            .assumeIsolated()
            .whenComplete { result in
                switch result {
                case .success(let value): done(value)
                case .failure(let error):
                    self.loop.logger.error(
                        "failed to write snapshot for client",
                        metadata: ["why": "\(error)"]
                    )
                    self.fail(.snapshot(error))
                }
                self.isBusy = false
                if self.isOver { self.discard() } else { self.sendMore() }
            }
    }
}

extension EtcdError {
    /// Uses gRPC's Unknown code, as etcd does for a plain Go error.
    fileprivate static func snapshot(_ error: any Error) -> EtcdError {
        EtcdError(code: GRPCCode.unknown.rawValue, message: "\(error)")
    }
}
