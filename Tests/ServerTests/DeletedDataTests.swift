import DiskIO
import EtcdClient
import EtcdProto
import NIOCore
import StorageDoubles
import Testing

extension RunningMembers {
    /// A member whose files are deleted while it runs.
    @Suite(.timeLimit(.minutes(2))) struct DeletedDataTests {
        @Test func `a snapshot can be saved after the data directory was deleted`() async throws {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.startAll()
                let client = await cluster.client(0)
                _ = try await client.put(PutRequest("k", "written before the deletion"))
                let disk = FileDisk()
                let data = await cluster.dataDirectory(0)
                try disk.removeAll(data)

                var stream = try await client.snapshot(timeout: .seconds(30)).get()
                var snapshot: [UInt8] = []
                while let piece = try await stream.next().get() { snapshot += piece.bytes }
                let hasValue = snapshot.contains(Array("written before the deletion".utf8))
                #expect(hasValue)
                #expect(try disk.list(Path.parent(of: data)).isEmpty)
            }
        }
    }
}
