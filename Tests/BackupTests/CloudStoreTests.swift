import Backup
import ClusterAPI
import DiskIO
import StorageDoubles
import TestKit
import Testing

/// How the Azure and GCS stores handle the failures of their services.
@Suite(.serialized) struct CloudStoreTests {
    typealias Service = CloudStoreServer.Service

    private let large = pattern(count: 6 * CloudStores.partSize + 1)

    private func expectLarge(_ name: String, in store: any ObjectStore) throws {
        let isIntact = try store.read(name, atMost: large.count) == large
        #expect(isIntact)
    }

    @Test(arguments: Service.allCases)
    func `throttled requests wait as the service asks, and broken downloads resume`(
        service: Service
    ) async throws {
        try await CloudStores.with(service) { stores in
            let store = stores.open()
            try await stores.server.inject(["after": 2, "throttle": 3])
            try store.upload(large, as: "a/1")
            try await stores.server.inject(["throttle": 1])
            try expectLarge("a/1", in: store)
            #expect(stores.pauses == [Duration](repeating: .seconds(7), count: 4))

            try await stores.server.inject(["cut": 2])
            try expectLarge("a/1", in: store)
            let downloads = try await stores.server.inject(["throttle": 6])
            #expect(downloads.count == 3)
            expectFailure(.unavailable, store.place) { try store.list("a") }
        }
    }

    @Test(arguments: Service.allCases)
    func `an upload that is damaged in transit stores nothing`(service: Service) async throws {
        try await CloudStores.with(service) { stores in
            let store = stores.open()
            let words = service == .azure ? "Md5Mismatch" : "MD5"
            try await stores.server.inject(["corrupt": 3])
            expectFailure(.other, words) { try store.create("a/1", [1]) }
            expectFailure(.other, words) { try store.upload([1], as: "a/2") }
            expectFailure(.other, words) { try store.upload(large, as: "a/3") }
            #expect(try store.list("a").isEmpty)
        }
    }

    @Test(arguments: Service.allCases)
    func `errors identify missing permissions, object holds and missing buckets`(service: Service)
        async throws
    {
        try await CloudStores.with(service) { stores in
            let store = stores.open()
            _ = try store.create("a/1", [1])

            try stores.write(stores.server.readOnlyCredentials, to: "/reader")
            let reader = stores.open(file: "/reader")
            #expect(try reader.list("a").count == 1)
            #expect(try reader.read("a/1", atMost: 1) == [1])
            expectFailure(.denied, "permissions") { try reader.create("a/2", [1]) }
            expectFailure(.denied, "permissions") { try reader.upload(large, as: "a/2") }
            expectFailure(.denied, "permissions") { try reader.remove("a/1") }

            try await stores.server.inject(["hold": "a/1"])
            expectFailure(.denied, "hold") { try store.remove("a/1") }
            expectFailure(.denied, "hold") { try store.upload([2], as: "a/1") }
            #expect(try store.create("a/1", [2]) == .refused)

            let missing = stores.open(bucket: "missing")
            expectFailure(.misconfigured, "create the") { try missing.list("a") }
            expectFailure(.misconfigured, "create the") { try missing.read("a/1", atMost: 1) }
            expectFailure(.misconfigured, "create the") { try missing.create("a/1", []) }
            expectFailure(.misconfigured, "create the") { try missing.remove("a/1") }
            #expect(stores.pauses.isEmpty)
        }
    }

    @Test(arguments: Service.allCases)
    func `a malformed listing is an error, not an empty backup store`(service: Service) async throws
    {
        let proxy = try await ScriptedServer { request in
            .init(body: Array((request.number == 0 ? "<html>Log in</html>" : "{}").utf8))
        }
        defer { Task { await proxy.close() } }
        try await CloudStores.with(service) { stores in
            let store = stores.open(proxy: proxy)
            expectFailure(.damaged, "listing") { try store.list("a") }
            expectFailure(.damaged, "listing") { try store.list("a") }
        }
    }

    @Test(arguments: Service.allCases)
    func `backup writer fencing is marked unenforced if the store ignores conditional creates`(
        service: Service
    ) async throws {
        try await CloudStores.with(service) { stores in
            try await stores.server.inject(["ignoreConditions": true])
            let series = BackupSeries(of: orders, in: stores.open())
            let fence = try Fence.pass(nil, timelineName: "u1-1", place: "here", .init(), series)
            #expect(fence.epoch == 1 && !fence.isEnforced)
        }
    }

    @Test
    func `an archived blob is listed as archived, and reading it suggests a fix`() async throws {
        try await CloudStores.with(.azure) { stores in
            let store = stores.open()
            for name in ["a/1", "a/2"] { _ = try store.create(name, [1]) }
            try await stores.server.inject(["archive": "a/1"])
            #expect(try store.list("a").map(\.isArchived) == [true, false])
            expectFailure(.denied, "set-tier") { try store.read("a/1", atMost: 1) }
        }
    }

    @Test func `deleting an Azure blob that has snapshots suggests a fix`() async throws {
        let proxy = try await ScriptedServer { _ in
            .init(status: 409, headers: [("x-ms-error-code", "SnapshotsPresent")])
        }
        defer { Task { await proxy.close() } }
        try await CloudStores.with(.azure) { stores in
            let store = stores.open(proxy: proxy)
            let message = expectFailure(.denied, "--delete-snapshots") { try store.remove("a/1") }
            #expect(message.contains("a/1: the blob has snapshots"))
        }
    }

    @Test
    func `a retried Azure upload sends again only the blocks whose content differs`() async throws {
        try await CloudStores.with(.azure) { stores in
            let store = stores.open()
            // The list of blocks and seven blocks are served, and the commit is not.
            try await stores.server.inject(["after": 8, "throttle": 6])
            let other = [UInt8(99)] + large.dropFirst()
            expectFailure(.unavailable, "ServerBusy") { try store.upload(other, as: "a/1") }
            #expect(try store.list("a").isEmpty)
            try await stores.server.inject()
            try store.upload(large, as: "a/1")
            let requests = try await stores.server.inject()
            #expect(requests.count { $0.contains("blockid=") } == 1)
            try expectLarge("a/1", in: store)
        }
    }

    @Test func `a GCS upload continues at the offset that the service reports`() async throws {
        try await CloudStores.with(.gcs) { stores in
            let store = stores.open()
            try await stores.server.inject(["truncate": 2])
            try store.upload(large, as: "a/1")
            try expectLarge("a/1", in: store)
        }
    }

    @Test func `a private CA is trusted only through caFile`() async throws {
        let directory = try TemporaryDirectory("ca")
        defer { directory.remove() }
        try await CloudStores.with(.azure, usesTLS: true) { stores in
            let path = "\(directory.path)/ca.crt"
            let file = try FileDisk().open(path, .create)
            try file.write(Array(stores.server.certificate.utf8), at: 0)
            file.close()
            try stores.open(caFile: path).upload(large, as: "a/1")
            expectFailure(.misconfigured, "caFile") { try stores.open().list("a") }
        }
    }
}
