package import Backup
import ClusterModel
package import Controller
import EtcdProto

/// Whether a cluster still has the changes that were saved from it.
package enum HistoryVerdict: Hashable, Sendable {
    case same
    /// The cluster has compacted the changes, or the saved ones cannot be read.
    case unknown
    /// Like `unknown`, for an external etcd whose backups cannot be compared with it either.
    case unreadable
    /// The cluster's disks were reverted to an earlier state. The value describes the evidence.
    case reverted(String)
}

extension LogTail {
    private enum WatchResult: Sendable {
        case changes([Change])
        case compacted(Int64)
        case failed(MemberError)
        case timedOut
    }

    private static let watchTimeout = Duration.seconds(30)

    /// Compares the tail with the revisions that a member has not compacted. The member must have
    /// reached the last revision.
    package func compare(with client: any JobClient) async throws(MemberError) -> HistoryVerdict {
        guard let newest = changes.last else { return .unknown }
        // A compaction drops the deletions of its own revision, and a watch from there does not
        // say so. In the first revision of a watch, only the puts count.
        var start = max(1, first - 1)
        while start < last || start == last && newest.puts != 0 {
            switch await watch(client, from: start) {
            case .failed(let error): throw error
            case .timedOut: return .unknown
            case .compacted(let revision): start = max(start + 1, revision)
            case .changes(let found):
                for revision in max(start, first)...last {
                    let index = Int(revision - first)
                    let (saved, own) = (changes[index], found[index])
                    if saved == own || revision == start && saved.puts == own.puts { continue }
                    return .reverted("its revision \(revision) differs from the delta log's")
                }
                return .same
            }
        }
        return .unknown
    }

    private func watch(_ client: any JobClient, from start: Int64) async -> WatchResult {
        await withTaskGroup(of: WatchResult.self) { group in
            group.addTask { await collect(client, from: start) }
            group.addTask {
                let deadline = host.clocks.monotonicNow() + Self.watchTimeout
                while !Task.isCancelled, host.clocks.monotonicNow() < deadline {
                    await host.sleep(.milliseconds(200), nil)
                }
                return .timedOut
            }
            let result = await group.next() ?? .timedOut
            group.cancelAll()
            return result
        }
    }

    private func collect(_ client: any JobClient, from start: Int64) async -> WatchResult {
        var found = Array(repeating: Change(), count: changes.count)
        var result = WatchResult.failed(MemberError(.unclear, "the member closed the watch"))
        var reached: Int64 = 0
        do throws(MemberError) {
            try await client.watch(from: start, inFragments: false) { responses in
                for response in responses {
                    if response.compactRevision != 0 {
                        result = .compacted(response.compactRevision)
                        return false
                    }
                    for event in response.events {
                        reached = event.kv.modRevision
                        guard first <= reached, reached <= last else { continue }
                        found[Int(reached - first)].add(event)
                    }
                    if reached > last || reached == last && !response.fragment {
                        result = .changes(found)
                        return false
                    }
                }
                return true
            }
        } catch {
            return .failed(error)
        }
        return result
    }
}

/// Compares a cluster with the newest data that was saved from it.
struct HistoryCheck: Sendable {
    let tail: LogTail
    /// The full backup with the highest revision.
    let backup: Backup?
    /// The highest revision that was saved.
    let end: Int64

    /// - Parameter others: The URLs of the other voters. If only one member differs, it is corrupt,
    ///   and the cluster was not reverted.
    func run(
        on source: BackupSource,
        others: [String],
        _ members: any JobMembers
    ) async throws(MemberError) -> HistoryVerdict {
        // Versions of etcd differ in what they hash.
        let comparable = backup?.etcdVersion == source.version ? backup : nil
        let verdict = try await ask(source.url, comparable, members)
        guard case .reverted = verdict else { return verdict }
        for url in others {
            // A voter that does not respond has nothing to add.
            let second = try? await ask(url, comparable, members)
            if second == .same { return .same }
        }
        return verdict
    }

    private func ask(
        _ url: String,
        _ backup: Backup?,
        _ members: any JobMembers
    ) async throws(MemberError) -> HistoryVerdict {
        let client = members.connect(to: url)
        let verdict: HistoryVerdict
        do throws(MemberError) {
            verdict = try await compareLog(with: client)
        } catch {
            await client.close()
            throw error
        }
        await client.close()
        // Hashing reads the whole database, and fails once the revision is compacted.
        guard verdict == .unknown, let backup, backup.revision == end,
            let own = try? await members.hash(at: end, of: url),
            own.compactRevision == backup.compactRevision
        else { return verdict }
        if own.hash == backup.hash { return .same }
        return .reverted("its data at revision \(end) differs from backup \(backup.name)")
    }

    private func compareLog(with client: any JobClient) async throws(MemberError) -> HistoryVerdict
    {
        let revision = try await client.readHeader().revision
        guard revision >= end else {
            return .reverted("it is at revision \(revision), but \(end) is already backed up")
        }
        let verdict = try await tail.compare(with: client)
        return verdict == .same && tail.last < end ? .unknown : verdict
    }
}
