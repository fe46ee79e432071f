import EtcdProto
import FoundationEssentials
import GRPC
import Logging
import SwiftProtobuf

/// One Lock or Campaign call: creates its key and waits until all older keys are gone.
///
/// A call that fails or is canceled while it waits deletes its key. One that was the owner at once
/// keeps it, because the client may have retried the call and now rely on that key.
final class OwnershipAttempt {
    struct Ownership {
        let entry: QueueEntry
        /// The header of the transaction that created or found the key.
        let firstHeader: ResponseHeader
        /// The header of the response that confirmed ownership.
        let lastHeader: ResponseHeader
    }

    private let queue: KeyQueue
    private let value: Data?
    private let keyLost: GRPCStatus
    private let inner: InnerCalls
    private let done: InnerCalls.Reply<Ownership>
    private var entry = QueueEntry()
    private var firstHeader = ResponseHeader()
    private var isWaiting = false

    /// - Parameters:
    ///   - value: The value that the key must have; nil keeps that of an existing key.
    ///   - keyLost: The error if the key is deleted while the call waits.
    init(
        _ queue: KeyQueue,
        value: Data?,
        keyLost: GRPCStatus,
        _ inner: InnerCalls,
        done: @escaping InnerCalls.Reply<Ownership>
    ) {
        self.queue = queue
        self.value = value
        self.keyLost = keyLost
        self.inner = inner
        self.done = done
    }

    func start(lease: Int64) {
        inner.outer.onCancel = { self.withdraw() }
        inner.lease(lease) { result in
            if let id = self.proceed(result) { self.enter(lease: id) }
        }
    }

    private func enter(lease: Int64) {
        entry = QueueEntry(key: queue.key(lease: lease), revision: 0, lease: lease)
        var readOwn = RequestOp()
        readOwn.requestRange = entry.read
        var readOwner = RequestOp()
        readOwner.requestRange = queue.owner
        var request = entry.writing(value ?? Data())
        request.success.append(readOwner)
        request.failure = [readOwn, readOwner]
        inner.txn(request) { result in
            switch result {
            case .success(let response): self.entered(response)
            case .failure(let status): self.fail(status)
            }
        }
    }

    private func entered(_ response: TxnResponse) {
        let existing: KeyValue? = response.responses.first?.responseRange.kvs.first
        let owner: KeyValue? = response.responses.last?.responseRange.kvs.first
        firstHeader = response.header
        entry.revision = existing?.createRevision ?? response.header.revision
        isWaiting = owner?.createRevision != entry.revision
        guard !inner.outer.isOver else { return withdraw() }
        guard let existing, let value, existing.value != value else { return awaitTurn() }
        inner.txn(entry.writing(value)) { result in
            guard let update = self.proceed(result) else { return }
            if update.succeeded { self.awaitTurn() } else { self.fail(self.keyLost) }
        }
    }

    private func awaitTurn() {
        guard isWaiting else { return win(firstHeader) }
        inner.range(queue.predecessor(of: entry.revision)) { result in
            guard let response = self.proceed(result) else { return }
            guard let predecessor = response.kvs.first else { return self.confirm() }
            self.awaitDeletion(of: predecessor.key, after: response.header.revision)
        }
    }

    private func awaitDeletion(of key: Data, after revision: Int64) {
        var request = WatchCreateRequest()
        request.key = key
        request.startRevision = revision + 1
        request.filters = [.noput]
        inner.watch(request) { update in
            self.inner.stopWatching()
            if case .failed(let status) = update { self.fail(status) } else { self.awaitTurn() }
        }
    }

    /// The lease may have expired during the wait.
    private func confirm() {
        inner.range(entry.read) { result in
            guard let response = self.proceed(result) else { return }
            self.isWaiting = false
            guard response.kvs.first?.createRevision == self.entry.revision else {
                return self.fail(self.keyLost)
            }
            self.win(response.header)
        }
    }

    private func win(_ header: ResponseHeader) {
        done(.success(Ownership(entry: entry, firstHeader: firstHeader, lastHeader: header)))
    }

    /// The result of a step; nil if the call has ended, or ends because the step failed.
    private func proceed<Value>(_ result: Result<Value, GRPCStatus>) -> Value? {
        guard !inner.outer.isOver else { return nil }
        switch result {
        case .success(let value): return value
        case .failure(let status):
            fail(status)
            return nil
        }
    }

    private func fail(_ status: GRPCStatus) {
        withdraw()
        done(.failure(status))
    }

    private func withdraw() {
        inner.stopWatching()
        guard isWaiting else { return }
        isWaiting = false
        let logger = inner.loop.logger
        let lease = String(entry.lease, radix: 16)
        inner.txn(entry.deleting) { result in
            guard case .failure(let status) = result else { return }
            logger.warning(
                "failed to delete a lock or election key; it stays until its lease ends",
                metadata: ["lease": "\(lease)", "why": "\(status.message)"]
            )
        }
    }
}
