import BackupJobs
import ClusterAPI
import Controller
import DiskIO
import EtcdProto
import FoundationEssentials
import StorageDoubles
import SwiftProtobuf
import Testing

struct RangePagesTests {
    /// Has the given keys at revision 7, and has compacted every other revision.
    private struct Member: JobClient {
        let keys: [String]
        var value = Data()

        func range(_ request: RangeRequest) async throws(MemberError) -> RangeResponse {
            let span = KeySpan(key: Array(request.key), rangeEnd: Array(request.rangeEnd))
            guard request.revision == 7 || request.key == Data([0]) else {
                throw MemberError(.unclear, "compacted")
            }
            let found = keys.filter { span.contains($0.utf8) }
            var response = RangeResponse()
            (response.header.revision, response.count) = (7, Int64(found.count))
            response.kvs = found.prefix(Int(request.limit)).map { key in
                KeyValue.with { ($0.key, $0.value) = (Data(key.utf8), value) }
            }
            response.more = response.kvs.count < found.count
            return response
        }
    }

    private let disk = MemoryDisk()
    private let spans = ["a", "c"].map { (prefix: String) in KeySpan(prefix: Array(prefix.utf8)) }

    private func keys(_ count: Int) -> [String] {
        ["a", "b", "c"].flatMap { prefix in (0..<count).map { "\(prefix)\($0)" }.sorted() }
    }

    /// The keys of each page.
    private func pages() throws -> [[String]] {
        try disk.list("/pages").indices.map { number in
            let page = try RangeResponse(serializedBytes: try disk.read("/pages/\(number)"))
            return page.kvs.map { String(decoding: $0.key, as: UTF8.self) }
        }
    }

    @Test func `the pages have each key of the spans once, from one revision`() async throws {
        let member = Member(keys: keys(300))
        #expect(try await RangePages(folder: "/pages", disk: disk).save(spans, from: member) == 7)
        #expect(try pages().flatMap(\.self) == member.keys.filter { !$0.hasPrefix("b") })
    }

    @Test func `large values make the pages shorter`() async throws {
        let member = Member(keys: keys(10), value: Data(count: 700_000))
        _ = try await RangePages(folder: "/pages", disk: disk).save(spans, from: member)
        #expect(try pages().map(\.count) == [8, 2, 2, 2, 2, 2, 2])
    }

    @Test func `too many keys are left to a snapshot`() async throws {
        let member = Member(keys: keys(25_001))
        #expect(try await RangePages(folder: "/pages", disk: disk).save(spans, from: member) == nil)
        #expect(try disk.status("/pages") == nil)
    }
}
