import Keyspace
import Logging
import Member
import NIOCore
import NIOPosix

// MARK: - Flushing
extension MemberLoop {
    /// Commits everything applied so far to the backend. Calls back when it is durable, or when the
    /// member stops first.
    func flushBackend(_ done: @escaping () -> Void) {
        guard !isIdle, member.keyspace.pendingOperations > 0 || isBackendBusy else { return done() }
        // A commit in progress may lack the latest writes, so wait for a second one.
        flushes.append((isBackendBusy ? 2 : 1, done))
        isBackendDue = true
        wake()
    }

    /// Call after each commit.
    func answerFlushes() {
        guard !flushes.isEmpty else { return }
        let isEmpty = member.keyspace.pendingOperations == 0
        let waiting = flushes.map { (commits: $0.commits - 1, done: $0.done) }
        flushes = waiting.filter { $0.commits > 0 && !isEmpty }
        if !flushes.isEmpty { isBackendDue = true }
        for flush in waiting where flush.commits <= 0 || isEmpty { flush.done() }
    }

    /// Ends all pending maintenance, because the member has stopped or was reopened.
    func dropMaintenance() {
        let dropped = (flushes, defragmentations, compactionWaiters)
        flushes = []
        (defragmentations, defragmentingSince) = ([], nil)
        compactionWaiters = []
        for flush in dropped.0 { flush.done() }
        for caller in dropped.1 { caller(.failure(.stopped)) }
        for waiter in dropped.2 { waiter.done() }
    }
}

// MARK: - Compaction
extension MemberLoop {
    /// Calls back once the rows of an applied compaction are durably deleted.
    func awaitCompaction(_ revision: Int64, _ done: @escaping () -> Void) {
        compactionWaiters.append((revision, done))
        wake()
    }

    /// Logs each finished compaction once.
    private func noteCompaction(to finished: Int64) {
        defer { notedCompaction = finished }
        guard let notedCompaction, finished > notedCompaction else { return }
        logger.info("finished scheduled compaction", metadata: ["compact-revision": "\(finished)"])
    }

    func answerCompactionWaiters() {
        let finished = member.keyspace.finishedCompactRevision
        if finished != notedCompaction { noteCompaction(to: finished) }
        guard !compactionWaiters.isEmpty else { return }
        let ready = compactionWaiters.filter { $0.revision <= finished }
        guard !ready.isEmpty else { return }
        compactionWaiters.removeAll { $0.revision <= finished }
        for waiter in ready { flushBackend(waiter.done) }
    }
}

// MARK: - Defragmentation
extension MemberLoop {
    /// Frees all of the backend's unused space. Reads, writes and commits continue.
    func defragment(_ done: @escaping (Result<Void, EtcdError>) -> Void) {
        guard !isIdle else { return done(.failure(.stopped)) }
        defragmentations.append(done)
        if defragmentations.count == 1 { beginDefragmentation() }
    }

    private func beginDefragmentation() {
        let member = member
        flushBackend { [self] in
            // If the backend was closed meanwhile, the callers have already been failed.
            guard !isIdle, member === self.member else { return }
            let bytes = backend.backend.sizeOnDisk
            logger.info("defragmenting backend", metadata: ["bytes": "\(bytes)"])
            defragmentingSince = .now()
            backend.backend.beginDefragmentation()
            isBackendDue = true
            wake()
        }
    }

    /// Call after each commit.
    func followUpkeep() {
        guard backend.backend.upkeep != .defragmenting else { return isBackendDue = true }
        let failure = backend.backend.takeUpkeepFailure()
        guard let start = defragmentingSince.take() else {
            guard let failure else { return }
            return logger.warning("failed to free unused space", metadata: ["why": "\(failure)"])
        }
        backend.timings.defragmentations.observe(start.secondsAgo)
        if let failure {
            logger.error("failed to defragment backend", metadata: ["why": "\(failure)"])
        } else {
            let bytes = backend.backend.sizeOnDisk
            logger.info("finished defragmenting backend", metadata: ["bytes": "\(bytes)"])
        }
        let caller = defragmentations.removeFirst()
        if !defragmentations.isEmpty { beginDefragmentation() }
        // gRPC's Unknown code, as etcd uses for a plain Go error.
        caller(failure.map { .failure(EtcdError(code: 2, message: "\($0)")) } ?? .success(()))
    }
}

// MARK: - Checksums
extension MemberLoop {
    /// Keys to visit before yielding to other work.
    static let keysPerSlice = 1_000

    /// Hashes the keyspace at a revision. The index is walked in slices on this loop, and the rows
    /// are hashed on another thread.
    func hashKV(at revision: Int64, _ done: @escaping (Result<KeyspaceHash, EtcdError>) -> Void) {
        let known = compactionHashes[revision]
        // The periodic check asks for the newest revision, and must read the records even so.
        if let known, revision < member.keyspace.revision { return done(.success(known)) }
        let hasSlot = views.take {
            let start = NIODeadline.now()
            let done = { (result: Result<KeyspaceHash, EtcdError>) in
                self.backend.timings.revisionHashes.observe(start.secondsAgo)
                self.views.release()
                done(result.map { known ?? $0 })
            }
            self.perform { self.beginHash(at: revision, done) }
        }
        if !hasSlot { done(.failure(.tooManyRequests)) }
    }

    private func beginHash(
        at revision: Int64,
        _ done: @escaping (Result<KeyspaceHash, EtcdError>) -> Void
    ) {
        do throws(EtcdError) {
            let walk = HashWalkBox(try HashWalk(member.keyspace, at: revision), member.keyspace)
            continueHash(walk, at: revision, done)
        } catch {
            done(.failure(error))
        }
    }

    private func continueHash(
        _ hash: HashWalkBox,
        at revision: Int64,
        _ done: @escaping (Result<KeyspaceHash, EtcdError>) -> Void
    ) {
        // A snapshot has replaced the keyspace.
        guard hash.keyspace === member.keyspace else { return beginHash(at: revision, done) }
        let job: HashJob?
        do throws(EtcdError) {
            job = try hash.walk.step(hash.keyspace, keys: Self.keysPerSlice)
        } catch {
            return done(.failure(error))
        }
        guard let job else { return perform { self.continueHash(hash, at: revision, done) } }
        readView({ view throws(BackendError) in try job.run(on: view) }, done)
    }

    /// Hashes the entire store, including everything applied so far.
    func hashStore(_ done: @escaping (Result<(hash: UInt32, revision: Int64), EtcdError>) -> Void) {
        let hasSlot = views.take {
            self.flushBackend {
                self.perform {
                    let (revision, start) = (self.member.keyspace.revision, NIODeadline.now())
                    self.readView({ view throws(BackendError) in try StoreHash.run(on: view) }) {
                        self.backend.timings.storeHashes.observe(start.secondsAgo)
                        self.views.release()
                        done($0.map { ($0, revision) })
                    }
                }
            }
        }
        if !hasSlot { done(.failure(.tooManyRequests)) }
    }

    /// Opens a view now and reads it on another thread.
    func readView<Value: Sendable>(
        on pool: NIOThreadPool = .singleton,
        _ body: @escaping @Sendable (any BackendView) throws(BackendError) -> Value,
        _ done: @escaping (Result<Value, EtcdError>) -> Void
    ) {
        let view: any BackendView
        do throws(BackendError) {
            view = try backend.backend.openView()
        } catch {
            done(.failure(.stopped))
            return fail(.backend(error))
        }
        pool.runIfActive(eventLoop: eventLoop) {
            defer { view.close() }
            return Result { () throws(BackendError) in try body(view) }
        }.assumeIsolated().whenComplete { result in
            switch result {
            case .success(.success(let value)): done(.success(value))
            case .success(.failure(let error)):
                done(.failure(.stopped))
                self.fail(.backend(error))
            case .failure: done(.failure(.stopped))  // the process is exiting
            }
        }
    }
}

/// A reference to a `HashWalk`, so that closures can advance it.
final class HashWalkBox {
    var walk: HashWalk
    let keyspace: Keyspace

    init(_ walk: HashWalk, _ keyspace: Keyspace) {
        self.walk = walk
        self.keyspace = keyspace
    }
}
