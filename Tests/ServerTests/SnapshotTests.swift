import EtcdClient
import EtcdProto
import Glibc
import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import Server
import Synchronization
import TestKit
import Testing

extension RunningMembers {
    /// Members that need a snapshot because the entries that they lack are compacted.
    @Suite(.timeLimit(.minutes(3))) struct SnapshotTests {
        @Test func `a member that joins late catches up from a snapshot, and restarts from it`()
            async throws
        {
            let machines = try Machines(2)
            do {
                try await machines.start(0, "m0", state: "new")
                let first = machines.client(0)
                let lease = try await first.leaseGrant(ttl: 600).id
                var leased = PutRequest("leased", "v")
                leased.lease = lease
                _ = try await first.put(leased)
                for number in 0..<40 {
                    _ = try await first.put(PutRequest("k\(number)", "v\(number)"))
                }
                let large = String(repeating: "x", count: 1_200_000)
                for number in 0..<130 {
                    _ = try await first.put(PutRequest("large\(number % 3)", large))
                }
                let added = try await first.memberAddLearner(peerURLs: [machines.peerURL(1)])
                try await machines.start(1, "m0,m1", state: "existing")
                try await machines.waitForEqualIndex()
                #expect(machines.log.contains("applying snapshot"))

                // The member votes, restarts from its own files, and continues the log after the
                // snapshot.
                let learner = MemberID(rawValue: added.member.id)
                // The leader hears of the learner's progress a moment after it is applied.
                try await eventually("the learner is promoted") {
                    (try? await first.memberPromote(learner)) != nil
                }
                try await machines.waitForEqualHash()
                try await eventually("the leader counts the snapshot as sent") {
                    let sender = try await Scrape(port: machines.clientPort(0))
                    return sender.sum("etcd_network_snapshot_send_success") >= 1
                }
                let receiver = try await Scrape(port: machines.clientPort(1))
                // The first snapshot already lists the new member, which would refuse any other.
                #expect(receiver.sum("etcd_network_snapshot_receive_success") == 1)
                #expect(receiver.sum("etcd_network_snapshot_receive_inflights_total") == 0)
                await machines.kill(1)
                try await machines.start(1, "m0,m1", state: "existing")
                try await machines.waitForEqualHash()
                let second = machines.client(1)
                // A read is retried until there is a leader with a quorum. A write may be lost on
                // its way to a leader that is about to step down.
                #expect(try await second.range(RangeRequest("k7")).values == ["v7"])
                _ = try await second.put(PutRequest("after", "snapshot"))
                // The snapshot included the leases and their keys.
                #expect(try await second.leaseLeases().leases.map(\.id) == [lease])
                _ = try await second.leaseRevoke(lease)
                #expect(try await second.range(RangeRequest("leased")).values == [])
                try await machines.waitForEqualHash()
                #expect(try await first.range(RangeRequest("after")).values == ["snapshot"])
                #expect(machines.failures.all.isEmpty)
            } catch {
                await machines.shutdown()
                throw error
            }
            await machines.shutdown()
        }
    }
}

/// The members' log messages, without their fields.
final class Lines: Sendable {
    private let lines = Mutex<[String]>([])

    var all: [String] { lines.withLock { $0 } }
    func note(_ line: String) { lines.withLock { $0.append(line) } }
    func contains(_ line: String) -> Bool { all.contains(line) }
}

private struct Collector: LogHandler {
    let lines: Lines
    var logLevel = Logger.Level.info
    var metadata: Logger.Metadata = [:]

    init(lines: Lines) {
        self.lines = lines
    }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        lines.note("\(event.message)")
    }
}

/// Members that compact their Raft log early.
final class Machines {
    private let directory: TemporaryDirectory
    private let group: MultiThreadedEventLoopGroup
    private let ports: [Int]
    private var servers: [MemberServer?]
    private var clients: [EtcdClient?]
    let failures = TestCluster.Failures()
    let log = Lines()

    init(_ count: Int) throws {
        directory = try TemporaryDirectory()
        group = MultiThreadedEventLoopGroup(numberOfThreads: count + 1)
        ports = FreePorts.find(2 * count)
        servers = Array(repeating: nil, count: count)
        clients = Array(repeating: nil, count: count)
    }

    func peerURL(_ index: Int) -> String { "http://127.0.0.1:\(ports[2 * index + 1])" }
    func clientPort(_ index: Int) -> Int { ports[2 * index] }
    private func clientURL(_ index: Int) -> String { "http://127.0.0.1:\(clientPort(index))" }

    func client(_ index: Int) -> EtcdClient {
        if let client = clients[index] { return client }
        let client = EtcdClient(endpoint: clientURL(index), group: group)
        clients[index] = client
        return client
    }

    func start(_ index: Int, _ cluster: String, state: String, extra: [String] = []) async throws {
        let names = cluster.split(separator: ",")
        let initial = names.enumerated().map { "\($1)=\(peerURL($0))" }.joined(separator: ",")
        let flags = try FlagParser(
            arguments: [
                "--name=m\(index)", "--data-dir=\(directory.path)/m\(index)",
                "--listen-client-urls=\(clientURL(index))",
                "--advertise-client-urls=\(clientURL(index))",
                "--listen-peer-urls=\(peerURL(index))",
                "--initial-advertise-peer-urls=\(peerURL(index))",
                "--initial-cluster=\(initial)", "--initial-cluster-state=\(state)",
                "--snapshot-count=50", "--snapshot-catchup-entries=20",
                "--heartbeat-interval=20", "--election-timeout=200",
            ] + extra,
            environment: [:]
        )
        let loops = Array(group.makeIterator())
        let (failures, log) = (failures, log)
        servers[index] = try await MemberServer.start(
            try Settings(flags, workingDirectory: "/"),
            eventLoop: loops[index],
            logger: Logger(label: "m\(index)") { _ in Collector(lines: log) },
            onFatal: { failures.note($0) }
        )
    }

    /// Waits until all members have the same applied index, which is all that a learner reports.
    func waitForEqualIndex() async throws {
        do {
            try await eventually("the members have the same applied index") {
                var indexes: Set<UInt64> = []
                for index in servers.indices {
                    let status = try? await client(index).status(timeout: .seconds(1))
                    guard let status else { return false }
                    indexes.insert(status.raftAppliedIndex)
                }
                return indexes.count == 1
            }
        } catch let error as NotInTime {
            throw Fatal(.failure, "\(error): \(log.all)", remedy: "see there")
        }
    }

    /// Waits until all members have the same hash. The responses are not simultaneous, so this may
    /// take a few rounds.
    func waitForEqualHash() async throws {
        try await eventually("the members have the same hash") {
            var hashes: Set<String> = []
            for index in servers.indices {
                let hash = try? await client(index).hashKV(timeout: .seconds(1))
                hashes.insert(hash.map { "\($0.hash) \($0.header.revision)" } ?? "none of \(index)")
            }
            return hashes.count == 1
        }
    }

    func kill(_ index: Int) async {
        await servers[index]?.kill()
        servers[index] = nil
        await clients[index]?.close()
        clients[index] = nil
    }

    func shutdown() async {
        for index in servers.indices { await kill(index) }
        _ = try? await group.shutdownGracefully()
    }
}
