import Adapters
import Backup
package import ClusterAPI
package import Controller
import DiskIO
import EtcdProto
import FoundationEssentials
package import ProcessesAndFiles

/// Restores key ranges to an earlier point in time through new writes to the running cluster.
package struct PrefixRestore {
    /// The change to one key; a line of `etcd-member snapshot diff -w json`.
    package struct Change: Hashable, Sendable, Decodable {
        /// `+`: recreate the key, `~`: restore its value, `-`: delete it, as it did not exist then.
        let change: String
        let key: Data
        /// The current value.
        let before: Data?
        let after: Data?
        /// True if the key was deleted and created again.
        let recreated: Bool?
        /// The key's current mod revision; nil if the key does not exist.
        let modRevision: Int64?
        /// The key's current or past lease. The lease holder manages such a key, which expires
        /// without it, so the key is neither deleted nor restored as a permanent key.
        let lease: Int64?
    }

    package struct Outcome: Hashable, Sendable {
        package var restored = 0
        var removed = 0
        /// Keys that were written or deleted after the comparison.
        var changed = 0
        var leased = 0
        /// Keys that exceed the cluster's current request size limit.
        var tooLarge = 0
        /// The revisions of the transactions that created keys.
        package var creations: [Int64] = []
    }

    package struct Totals: Hashable, Sendable, CustomStringConvertible {
        var (created, changed, deleted, leased) = (0, 0, 0, 0)

        /// The keys whose present values would be lost.
        package var overwritten: Int { changed + deleted }

        package var description: String {
            "to bring back: \(created), to change: \(changed), to delete: \(deleted)"
                + (leased > 0 ? ", skipped: \(leased) with a lease" : "")
        }
    }

    /// One `Change` on each line.
    private let changes: any DiskFile
    private let cluster: ClusterDirectory
    private let endpoint: String
    private let spans: [KeySpan]
    private let onlyMissing: Bool

    /// Compares the current keys with the past ones. Writes nothing to the cluster.
    ///
    /// - Parameters:
    ///   - onlyMissing: Leave out every change to a key that exists now.
    ///   - spans: Sorted, not overlapping, and at least one.
    ///   - guarded: Parts of them that the restore must not empty, each described after "no key",
    ///     such as `had prefix /a/`.
    ///   - folder: A directory for temporary files; it may be removed once this returns.
    package init(
        of cluster: ClusterDirectory,
        to past: ClusterSnapshot,
        onlyMissing: Bool = false,
        spans: [KeySpan],
        guarded: [(scope: String, spans: [KeySpan])],
        in folder: String,
        tell: (String) -> Void
    ) async throws(OperatorError) {
        self.cluster = cluster
        (self.spans, self.onlyMissing) = (spans, onlyMissing)
        let present = try PresentSnapshot(of: cluster)
        let (now, then) = (folder + "/now.db", folder + "/then.db")
        // Fetch first, as the store may be slow: keys written after they are read are skipped.
        let earlier = try await past.fetch(spans, to: then, tell: tell)
        let live = try await present.fetch(spans, to: now, tell: tell)
        endpoint = live.url
        tell("comparing keys")
        let reader = try host.snapshots(nil)
        do throws(OperatorError) {
            changes = try await reader.difference(live.files, earlier, in: spans, asJSON: true)
        } catch {
            throw past.rename(then, of: folder, in: error)
        }
        for (scope, spans) in guarded where !onlyMissing {
            guard let removed = try countOfRemovals(in: spans) else { continue }
            let revision =
                if let read = live.revision { read } else {
                    try await reader.facts(of: now).hashRevision
                }
            try await refuseToEmpty(spans, scope, removed, at: revision)
        }
    }

    /// The number of keys that did not exist at the target time; nil if none would be deleted, or
    /// if any change restores a value.
    private func countOfRemovals(in spans: [KeySpan]) throws(OperatorError) -> Int64? {
        var (count, removesAny) = (Int64(0), false)
        var reader = ChangeReader(changes, spans)
        while let change = try reader.next() {
            guard change.after == nil else { return nil }
            count += 1
            removesAny = removesAny || !change.isLeased
        }
        return removesAny ? count : nil
    }

    /// Refuses a restore of ranges that were empty: the time or the prefix is probably wrong.
    private func refuseToEmpty(
        _ spans: [KeySpan],
        _ scope: String,
        _ removed: Int64,
        at revision: Int64
    ) async throws(OperatorError) {
        let client = client()
        let count: Int64
        do throws(MemberError) {
            count = try await client.count(in: spans, at: revision)
        } catch {
            throw OperatorError(.member, "\(error)", remedy: "try again")
        }
        await client.close()
        guard removed < count else {
            throw OperatorError(
                .refused,
                "no key \(scope) at that point in time, so the restore would only "
                    + "delete keys (\(removed))",
                remedy: "to delete them, use `etcdctl del --prefix`"
            )
        }
    }

    /// Returns a reader of all changes, in key order.
    package func reader() -> ChangeReader { ChangeReader(changes, spans, onlyMissing: onlyMissing) }

    /// Counts what `apply` would do.
    package func totals() throws(OperatorError) -> Totals {
        var (reader, totals) = (reader(), Totals())
        while let change = try reader.next() {
            if change.isLeased {
                totals.leased += 1
            } else if change.after == nil {
                totals.deleted += 1
            } else if change.isMissing {
                totals.created += 1
            } else {
                totals.changed += 1
            }
        }
        return totals
    }

    /// - Parameter line: A reader's `lastLine`.
    func change(on line: Range<Int64>) throws(OperatorError) -> Change {
        try FileLines(changes).read(Change.self, at: line)
    }

    /// Takes a full backup, which has every value that `apply` overwrites. Returns its name; nil if
    /// nothing would be written.
    package func backUp(
        memberBinary: String? = nil,
        tell: @escaping @Sendable (String) -> Void
    ) async throws(OperatorError) -> String? {
        var (reader, skipped) = (reader(), Outcome())
        let first = try nextGroup(&skipped) { () throws(OperatorError) in try reader.next() }
        guard first != nil else { return nil }
        var job = try BackupJob(of: cluster, memberBinary: memberBinary, report: tell)
        job.precedesRestore = true
        return try await job.runWhenFree(BackupJob.BackupOptions()).name
    }

    /// Applies all changes in batches. Skips keys that were modified after the comparison.
    package func apply(tell: (String) -> Void) async throws(OperatorError) -> Outcome {
        var reader = reader()
        return try await apply(progress: { tell("\($0)") }) { () throws(OperatorError) in
            try reader.next()
        }
    }

    /// - Parameters:
    ///   - progress: Called after each transaction.
    ///   - next: Returns the next change to apply; nil at the end.
    func apply(
        progress: (Outcome) -> Void,
        next: () throws(OperatorError) -> Change?
    ) async throws(OperatorError) -> Outcome {
        let client = client()
        var outcome = Outcome()
        while let group = try nextGroup(&outcome, next) {
            try await put(group, client, &outcome, progress)
        }
        await client.close()
        return outcome
    }

    /// Revokes or reports the leases, and returns a message. Call this after `apply`, so that the
    /// next holder of a lock reads the restored keys.
    package func handleLeases(_ action: PrefixLeases.Action) async throws(OperatorError) -> String?
    {
        let client = client()
        do throws(MemberError) {
            let leases = try await PrefixLeases(action, in: spans, client)
            await client.close()
            return leases.summary
        } catch {
            await client.close()
            // Listing leases only produces advice, which is not worth a retry that would undo later
            // writes.
            guard action == .revoke else {
                return "cannot list the leases (\(error)); restart the clients that hold one"
            }
            throw OperatorError(
                .member,
                "the keys are restored, but some leases were not revoked: \(error)",
                remedy: "another attempt restores the keys again, and revokes the rest"
            )
        }
    }

    /// Writes the group in one transaction, falling back to one per key.
    private func put(
        _ group: [Change],
        _ client: any JobClient,
        _ outcome: inout Outcome,
        _ progress: (Outcome) -> Void
    ) async throws(OperatorError) {
        switch try await write(group, client) {
        case .done(let revision): outcome.count(group, at: revision)
        case .outdated where group.count == 1: outcome.changed += 1
        case .tooLarge where group.count == 1: outcome.tooLarge += 1
        case .outdated, .tooLarge:
            for change in group { try await put([change], client, &outcome, progress) }
        }
        progress(outcome)
    }

    private func client() -> any JobClient { host.members(cluster).connectForRestore(to: endpoint) }

    /// Returns the changes for the next transaction; nil at the end.
    private func nextGroup(
        _ outcome: inout Outcome,
        _ next: () throws(OperatorError) -> Change?
    ) throws(OperatorError) -> [Change]? {
        var group: [Change] = []
        var size = 0
        while group.count < PrefixRestore.maxOperations, size < PrefixRestore.maxBytes,
            let change = try next()
        {
            guard !change.isLeased else {
                outcome.leased += 1
                continue
            }
            group.append(change)
            size += 2 * change.key.count + (change.after?.count ?? 0)
        }
        return group.isEmpty ? nil : group
    }

    /// etcd's default limits are 128 operations and 1.5 MiB per transaction.
    private static let maxOperations = 100
    private static let maxBytes = 1 << 18

    /// The result of a transaction, which is atomic.
    private enum TxnResult {
        case done(revision: Int64)
        /// One of the keys was modified after the comparison.
        case outdated
        /// The request exceeds the member's limit.
        case tooLarge
    }

    private func write(
        _ group: [Change],
        _ client: any JobClient
    ) async throws(OperatorError) -> TxnResult {
        var request = TxnRequest()
        for change in group {
            var compare = Compare()
            compare.key = change.key
            (compare.target, compare.result) = (.mod, .equal)
            // A missing key has mod revision 0.
            compare.modRevision = change.modRevision ?? 0
            request.compare.append(compare)
            var operation = RequestOp()
            if let value = change.after {
                operation.requestPut.key = change.key
                operation.requestPut.value = value
            } else {
                operation.requestDeleteRange.key = change.key
            }
            request.success.append(operation)
        }
        do throws(MemberError) {
            let response = try await client.txn(request)
            return response.succeeded ? .done(revision: response.header.revision) : .outdated
        } catch {
            if error.kind == .refused { return .tooLarge }
            throw OperatorError(
                .member,
                "some keys were not restored: \(error)",
                remedy: "another attempt restores the rest"
            )
        }
    }
}

/// Reads changes from a file that has one on each line.
package struct ChangeReader {
    private var lines: FileLines
    /// Changes of other keys are left out.
    private let spans: [KeySpan]
    private let onlyMissing: Bool

    fileprivate init(_ file: any DiskFile, _ spans: [KeySpan], onlyMissing: Bool = false) {
        lines = FileLines(file)
        (self.spans, self.onlyMissing) = (spans, onlyMissing)
    }

    var lastLine: Range<Int64> { lines.lastLine }

    /// Returns the next change; nil at the end.
    package mutating func next() throws(OperatorError) -> PrefixRestore.Change? {
        while let change = try lines.next(PrefixRestore.Change.self) {
            if onlyMissing, !change.isMissing { continue }
            if spans.contains(where: { $0.contains(change.key) }) { return change }
        }
        return nil
    }
}

extension PrefixRestore.Change {
    var isLeased: Bool { lease ?? 0 != 0 }
    var isMissing: Bool { change == "+" }
}

extension PrefixRestore.Change: CustomStringConvertible {
    /// A single line, with terminal control characters escaped.
    package var description: String {
        let name = String(decoding: key, as: UTF8.self).debugDescription.dropFirst().dropLast()
        return "\(change) \(name)\(isLeased ? " (skipped: has or had a lease)" : "")"
    }
}

extension PrefixRestore.Outcome {
    fileprivate mutating func count(_ group: [PrefixRestore.Change], at revision: Int64) {
        if group.contains(where: \.isMissing) { creations.append(revision) }
        for change in group {
            if change.after == nil { removed += 1 } else { restored += 1 }
        }
    }
}

extension PrefixRestore.Outcome: CustomStringConvertible {
    /// `restored: 12, deleted: 1, skipped: 2 modified concurrently, 3 with a lease`
    package var description: String {
        var left: [String] = []
        if changed > 0 { left.append("\(changed) modified concurrently") }
        if leased > 0 { left.append("\(leased) with a lease") }
        if tooLarge > 0 { left.append("\(tooLarge) larger than spec.settings.maxRequestBytes") }
        let rest = left.isEmpty ? "" : ", skipped: " + left.joined(separator: ", ")
        return "restored: \(restored), deleted: \(removed)\(rest)"
    }
}
