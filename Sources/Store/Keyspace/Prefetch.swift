package import EtcdProto
internal import FoundationEssentials

/// Rows that the keyspace's owner is about to read. Another thread reads them first, and so does
/// the waiting for the disk. Nothing is copied: a prefetch only fills the page cache.
package struct Prefetch: Sendable {
    var versions: [Revision] = []
    var history: (first: Int64, budget: HistoryBudget)?

    package var count: Int { versions.count + (history?.budget.rows ?? 0) }

    /// Reads until `shouldStop`, but at least one version. Returns what it has read.
    @discardableResult
    package func run(
        on view: any BackendView,
        until shouldStop: () -> Bool = { false }
    ) throws(BackendError) -> Prefetch {
        if let history {
            var budget = history.budget
            try view.scan(.key, from: RecordKey(Revision(main: history.first)).bytes) { _, value in
                budget.rows -= 1
                budget.bytes -= value.count
                return !budget.isSpent
            }
        }
        var done = Prefetch()
        for version in versions {
            // A compaction may have removed it since, which the owner finds out for itself.
            _ = try view.withRecord(RecordKey(version)) { _ in }
            done.versions.append(version)
            if shouldStop() { break }
        }
        return done
    }
}

extension Keyspace {
    /// The most versions of one range that are prefetched at once.
    static let prefetchedPerRange = 256

    /// Whether the owner should leave reads of the backend to another thread.
    package var isCold: Bool { prefetches && backend.isCold }

    /// Whether reading a version now could wait for the disk.
    func isCold(_ version: Revision) -> Bool {
        isCold && !prefetched.contains(version) && pending.record(version) == nil
    }

    /// Whether a transaction must pause before it reads a version. If so, the version is asked for,
    /// with those that are likely to follow.
    func pauses(
        _ transaction: inout Transaction,
        for version: Revision?,
        then following: @autoclosure () -> [Revision] = []
    ) -> Bool {
        guard transaction.mayPause, let version, isCold(version) else { return false }
        transaction.awaited = [version] + following().filter { isCold($0) }
        return true
    }

    /// The current version of a key, if a change of that key will read it.
    func previous(of key: Span<UInt8>, isWanted: Bool, at revision: Int64) -> Revision? {
        guard isWanted || watchers?.wantsPrevious(of: key) == true else { return nil }
        return index.revision(of: key, at: revision)
    }

    /// Reads a version that watchers will get with this turn's changes. If the cache has turned
    /// cold, that shows now, while the next change can still pause.
    func touch(_ version: Revision?) {
        if let version, prefetches { withRecord(version) { _, _ in } }
    }

    // MARK: Applying

    /// What the unfinished entry waits for, and what it and `following` may read after that. Nil if
    /// it does not wait. It can `resume` after `notePrefetched`.
    package func takePrefetch(following: () -> [LogRequest]) -> Prefetch? {
        guard let entry = unfinished, !entry.transaction.awaited.isEmpty else { return nil }
        var versions = entry.transaction.awaited
        entry.transaction.awaited = []
        for request in following() {
            if case .keys(let keys) = request.content { collect(keys, into: &versions) }
        }
        return Prefetch(versions: versions)
    }

    package func notePrefetched(_ done: Prefetch) { prefetched = Set(done.versions) }

    // MARK: Reading

    /// Nil if the single key of a request can be read at once.
    package func prefetch(for request: RangeRequest) -> Prefetch? {
        guard isCold else { return nil }
        var versions: [Revision] = []
        collect(request, into: &versions)
        return versions.isEmpty ? nil : Prefetch(versions: versions)
    }

    /// Nil if the comparisons and single keys of a read-only transaction can be read at once.
    package func prefetch(for request: KeyRequest) -> Prefetch? {
        guard isCold else { return nil }
        var versions: [Revision] = []
        collect(request, into: &versions)
        return versions.isEmpty ? nil : Prefetch(versions: versions)
    }

    // MARK: What a request reads

    private func collect(_ request: KeyRequest, into versions: inout [Revision]) {
        switch request {
        case .range(let range): collect(range, into: &versions)
        case .put(let put): collect(previous(for: put, at: revision), into: &versions)
        case .delete(let deletion) where deletion.rangeEnd.isEmpty:
            let version = previous(of: deletion.key.span, isWanted: deletion.prevKv, at: revision)
            collect(version, into: &versions)
        case .txn(let txn):
            for compare in txn.compare where compare.target == .value || compare.target == .lease {
                let range = KeyRange(key: compare.key.span, rangeEnd: compare.rangeEnd.span)
                versions += upcoming(in: range, at: revision).filter { isCold($0) }
            }
            for operation in txn.success + txn.failure { collect(operation, into: &versions) }
        case .delete, .empty: break
        }
    }

    private func collect(_ request: RangeRequest, into versions: inout [Revision]) {
        guard request.rangeEnd.isEmpty, !request.countOnly else { return }
        let (key, at) = (request.key, request.revision > 0 ? request.revision : revision)
        collect(index.revision(of: key.span, at: at), into: &versions)
    }

    private func collect(_ version: Revision?, into versions: inout [Revision]) {
        if let version, pending.record(version) == nil { versions.append(version) }
    }

    func previous(for put: KeyRequest.Put, at revision: Int64) -> Revision? {
        previous(of: put.key.span, isWanted: put.readsPrevious, at: revision)
    }

    func upcoming(in range: KeyRange, at revision: Int64) -> [Revision] {
        index.versions(range, at: revision, limit: Self.prefetchedPerRange).map(\.revision)
    }
}
