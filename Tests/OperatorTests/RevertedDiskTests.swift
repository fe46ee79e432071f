import Backup
import BackupJobs
import ClusterAPI
import Controller
import EtcdClient
import EtcdProto
import Foundation
import SwiftProtobuf
import TestKit
import Testing

/// A cluster that has reused its revisions is distinguished from one that has the saved changes.
@Suite struct RevertedDiskTests {
    /// Each letter is the value of one revision, and a dash a deletion.
    private func delta(_ values: String, from first: Int64 = 2) -> Delta {
        var delta = Delta()
        (delta.first, delta.last) = (first, first + Int64(values.count) - 1)
        for (index, value) in values.utf8.enumerated() {
            var event = EtcdProto.Event()
            event.kv.key = Data("k".utf8)
            event.kv.modRevision = first + Int64(index)
            if value == UInt8(ascii: "-") {
                event.type = .delete
            } else {
                event.kv.value = Data([value])
            }
            delta.events.append(event)
        }
        return delta
    }

    private func verdict(_ saved: String, _ held: String, compacted: Int64 = 0) async throws
        -> HistoryVerdict
    {
        var tail = LogTail()
        tail.append(delta(String(saved.prefix(2))))
        tail.append(delta(String(saved.dropFirst(2)), from: 4))
        let member = WatchedMember(events: delta(held).events, compacted: compacted)
        return try await tail.compare(with: member)
    }

    @Test
    func `a disk rollback is detected even after the cluster writes past the delta log's end`()
        async throws
    {
        #expect(try await verdict("abc", "abcde") == .same)
        #expect(try await verdict("abcdefghijkl", "abcdefghijkl") == .same)
        let reverted = HistoryVerdict.reverted("its revision 3 differs from the delta log's")
        #expect(try await verdict("ab-", "ax-de") == reverted)
        #expect(try await verdict("abc", "axcde", compacted: 3) == reverted)
    }

    @Test func `a compaction is not mistaken for a disk that was rolled back`() async throws {
        #expect(try await verdict("a-c", "a-c", compacted: 3) == .same)
        #expect(try await verdict("abc", "abc", compacted: 4) == .same)
        #expect(try await verdict("ab-", "ab-", compacted: 4) == .unknown)
        #expect(try await verdict("abc", "abcde", compacted: 5) == .unknown)
    }

    @Test func `a queued delta log segment may overlap a stored one only with the same changes`()
        throws
    {
        let folder = try TemporaryDirectory("reverted")
        defer { folder.remove() }
        let series = BackupSeries(of: Sample.name, in: try FolderStore(folder.path))
        func segment(_ delta: Delta) throws -> (DeltaObject, [UInt8]) {
            let content: [UInt8] = try delta.serializedBytes()
            let part = DeltaObject(
                delta,
                content: content,
                after: DeltaObject.none,
                timelineName: "u0-1",
                isSealed: false
            )
            return (part, part.pack(content, .none, of: Sample.name))
        }
        let (stored, bytes) = try segment(delta("abc"))
        try series.add(stored, bytes)
        for (values, expected) in [("bcd", false), ("b", false), ("bxd", true)] {
            let (queued, packed) = try segment(delta(values, from: 3))
            let differs = try series.contradicts(queued, packed, stored: stored, .none)
            #expect(differs == expected, "\(values)")
        }
    }
}

/// A member that only serves watches, and forgets a deletion at the compacted revision.
private struct WatchedMember: JobClient {
    let events: [EtcdProto.Event]
    let compacted: Int64

    func watch(
        from revision: Int64,
        inFragments: Bool,
        _ receive: ([WatchResponse]) async -> Bool
    ) async throws(MemberError) {
        var response = WatchResponse()
        if revision < compacted {
            response.compactRevision = compacted
        } else {
            response.events = events.filter { $0.kv.modRevision >= revision }
            response.events.removeAll { $0.type == .delete && $0.kv.modRevision == compacted }
        }
        _ = await receive([WatchResponse(), response])
    }
}
