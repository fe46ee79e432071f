import Adapters
package import ClusterAPI
package import Controller
package import DiskIO
import EtcdProto
import FoundationEssentials
import ProcessesAndFiles
import SwiftProtobuf

/// A directory of range responses from one revision, for `etcd-member snapshot diff`.
package struct RangePages {
    /// etcd counts the rest of the range for each page, so a snapshot is cheaper for more keys.
    private static let mostKeys: Int64 = 50_000
    /// A limit counts only keys, so pages start short and follow the largest value so far.
    private static let pageKeys = (first: 8, most: 128)
    private static let pageBytes = 2 << 20

    private let folder: String
    private let disk: any Disk

    /// - Parameter folder: Must not exist.
    package init(folder: String, disk: any Disk) { (self.folder, self.disk) = (folder, disk) }

    /// Saves the current keys in `spans`. Fails with `.member` if a read does.
    ///
    /// - Returns: Their revision; nil if they are too many, and nothing was saved.
    package func save(_ spans: [KeySpan], from client: any JobClient) async throws(OperatorError)
        -> Int64?
    {
        let revision = try await reading { () async throws(MemberError) in
            try await client.readHeader().revision
        }
        let count = try await reading { () async throws(MemberError) in
            try await client.count(in: spans, at: revision)
        }
        guard count <= Self.mostKeys else { return nil }
        try onDisk { () throws(DiskError) in try disk.createDirectory(folder) }
        var (pages, saved, largest, limit) = (0, 0, 1, Self.pageKeys.first)
        for span in spans {
            var request = RangeRequest(span, at: revision)
            while true {
                request.limit = Int64(limit)
                let page = try await reading { [request] () async throws(MemberError) in
                    try await client.range(request)
                }
                saved += try write(page, number: pages, after: saved)
                pages += 1
                largest = page.kvs.reduce(largest) { max($0, $1.key.count + $1.value.count) }
                guard page.more, let last = page.kvs.last else { break }
                limit = max(1, min(2 * limit, Self.pageKeys.most, Self.pageBytes / largest))
                request.key = last.key + [0]
            }
        }
        return revision
    }

    /// Returns the size of the page.
    private func write(_ page: RangeResponse, number: Int, after saved: Int) throws(OperatorError)
        -> Int
    {
        let bytes: [UInt8]
        do {
            bytes = try page.serializedBytes()
        } catch {
            throw OperatorError(.process, "cannot encode a range response: \(error)")
        }
        try onDisk { () throws(DiskError) in
            // The comparison makes a copy of all pages.
            try disk.checkRoom(for: Int64(saved + 2 * bytes.count), to: "save the keys in", folder)
            try disk.replace("\(folder)/\(number)", with: bytes, isDurable: false)
        }
        return bytes.count
    }

    private func reading<Result>(_ read: () async throws(MemberError) -> Result)
        async throws(OperatorError) -> Result
    {
        do throws(MemberError) {
            return try await read()
        } catch {
            throw OperatorError(.member, "cannot read the keys: \(error)")
        }
    }
}

extension JobClient {
    /// The number of keys in spans that do not overlap.
    func count(in spans: [KeySpan], at revision: Int64) async throws(MemberError) -> Int64 {
        var count: Int64 = 0
        for span in spans {
            var request = RangeRequest(span, at: revision)
            request.countOnly = true
            count += try await range(request).count
        }
        return count
    }
}

extension RangeRequest {
    fileprivate init(_ span: KeySpan, at revision: Int64) {
        self.init()
        (key, rangeEnd, self.revision) = (Data(span.start), Data(span.rangeEnd), revision)
    }
}
