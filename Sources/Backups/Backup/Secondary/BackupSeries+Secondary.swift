import ClusterAPI
import DiskIO
import Synchronization

/// The contents of one of two stores, or why it could not be listed.
package typealias StoreListing = Result<BackupSeries.Contents, StoreError>

/// The store that reads try first, so that a dead store is not retried for every segment.
final class PreferredStore: Sendable {
    let index = Atomic(0)
}

extension BackupSeries {
    /// One series for each store, the primary first.
    package var copies: [BackupSeries] {
        guard let secondary else { return [self] }
        return [store, secondary].map { store in
            var copy = BackupSeries(of: cluster, in: store, now: now)
            (copy.hasKey, copy.refusedMarks) = (hasKey, refusedMarks)
            return copy
        }
    }

    /// The location of the stores, for messages.
    package var place: String { copies.map(\.store.place).joined(separator: " or ") }

    /// The stores that were listed for `contents`, each with its index and its own contents.
    package func reachable(
        in contents: Contents
    ) -> [(index: Int, series: BackupSeries, contents: Contents)] {
        guard secondary != nil else { return [(0, self, contents)] }
        var found: [(index: Int, series: BackupSeries, contents: Contents)] = []
        for (index, copy) in copies.enumerated() {
            let listing = contents.listings.isEmpty ? .success(contents) : contents.listings[index]
            if case .success(let own) = listing { found.append((index, copy, own)) }
        }
        return found
    }

    /// Lists both stores. Throws only if neither can be listed.
    func listBoth(
        known: [Backup],
        _ list: (BackupSeries) throws(StoreError) -> Contents
    ) throws(StoreError) -> Contents {
        var listings: [StoreListing] = []
        var failures: [StoreError] = []
        for (index, copy) in copies.enumerated() {
            do throws(StoreError) {
                listings.append(.success(try list(copy)))
            } catch {
                listings.append(.failure(error))
                failures.append(error)
                preferred.index.store(1 - index, ordering: .relaxed)
            }
        }
        if failures.count == listings.count { throw StoreError(combining: failures) }
        // An unreachable store may have what the other lacks.
        guard failures.isEmpty else { return merge(listings, lost: []) }
        var names: Set<String> = []
        for case .success(let own) in listings { names.formUnion(own.names) }
        return merge(listings, lost: known.filter { !names.contains($0.name) })
    }

    /// Returns the result from the first store for which `read` succeeds.
    func fromEitherStore<Value>(
        _ read: (BackupSeries) throws(StoreError) -> Value
    ) throws(StoreError) -> Value {
        let copies = copies
        let first = preferred.index.load(ordering: .relaxed)
        var failures: [StoreError] = []
        for index in [first, 1 - first] {
            do throws(StoreError) {
                let value = try read(copies[index])
                preferred.index.store(index, ordering: .relaxed)
                return value
            } catch {
                failures.append(error)
            }
        }
        throw StoreError(combining: failures)
    }

    /// Marks a damaged copy if the other is intact, so that the next catch-up repairs it.
    func fetchFromEither(
        _ backup: Backup,
        _ ring: KeyRing,
        to target: (any DiskFile)?,
        _ progress: (Int64) -> Void
    ) throws(StoreError) {
        var damaged: BackupSeries?
        try fromEitherStore { copy throws(StoreError) in
            do throws(StoreError) {
                try copy.fetch(backup, ring, to: target, progress: progress)
            } catch {
                if error.kind == .damaged { damaged = copy }
                throw error
            }
        }
        // Ignore errors: the reader has its data, and may have read-only credentials.
        _ = try? damaged?.store.create(backup.damageName, [])
    }

    /// Verifies each store's copy, and marks a damaged one there. Throws if none is intact.
    func verifyBoth(
        _ backup: Backup,
        in contents: Contents,
        _ ring: KeyRing,
        progress: (Int64) -> Void
    ) throws(StoreError) {
        let stores = reachable(in: contents)
        var failures: [StoreError] = []
        for (_, copy, own) in stores {
            do throws(StoreError) {
                try copy.verify(backup, in: own, ring, progress: progress)
            } catch {
                failures.append(error)
            }
        }
        if failures.count == stores.count { throw StoreError(combining: failures) }
    }

    /// The stores that hold any part of a backup, for a user who deletes or recovers it.
    ///
    /// - Throws: If a store is unreachable, because its copy would undo the change later.
    package func holders(
        of backup: String,
        in contents: Contents
    ) throws(StoreError) -> [(series: BackupSeries, contents: Contents)] {
        if let outage = contents.outage {
            throw StoreError(
                .unavailable,
                "cannot change \(backup) while backup store \(outage.place) is unreachable: "
                    + outage.failure.description,
                remedy: "try again when it is back, or remove it from spec.backup"
            )
        }
        return reachable(in: contents).filter { $0.contents.names.contains(backup) }
            .map { ($0.series, $0.contents) }
    }
}

extension StoreError {
    /// One error for an operation that failed in every store. Damage decides its kind, so that a
    /// restore falls back to an older backup even if the other store never returns. A copy of a
    /// newer format overrides that, because an upgrade makes it usable.
    init(combining failures: [StoreError]) {
        let found = failures.filter { $0.kind != .notFound }
        let relevant = found.isEmpty ? failures : found
        let isDamaged = relevant.contains { $0.kind == .damaged }
        var texts: [String] = []
        for failure in relevant where !texts.contains(failure.description) {
            texts.append(failure.description)
        }
        let kind: Kind = isDamaged ? .damaged : relevant.first?.kind ?? .other
        let isTooNew = relevant.contains { $0.kind == .tooNew }
        let what = texts.joined(separator: "; in the other store: ")
        let causes: [ProblemKind] = relevant.compactMap(\.cause)
        self.init(isTooNew ? .tooNew : kind, what, cause: causes.first)
    }
}
