import EtcdProto
import Foundation
import GRPC
import NIOCore
import SwiftProtobuf
import Synchronization
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct AccessDuringChangesTests {
        private static let fields = """
            auth: { enabled: true }
              backup: { \(RunningCluster.onDemand), store: { file: { path: ../backups } } }
            """

        @Test func `no client exceeds its permissions during scale-up, replacement and restore`()
            async throws
        {
            let port = RunningCluster.nextPort()
            let network = "{ basePort: \(port) }"
            let cluster = try await RunningCluster.start(
                spec: try LoadedCluster.spec(.ours, 1, network, Self.fields, "3.7")
            )
            for key in ["/secret", "/shop/key", "/secret/leader"] {
                try await cluster.asRoot("put", key, "value")
            }
            try await cluster.asRoot("role", "add", "shop")
            try await cluster.asRoot("role", "grant-permission", "shop", "read", "/shop/key")
            try await cluster.asRoot("user", "add", "shop:pw")
            try await cluster.asRoot("user", "grant-role", "shop", "shop")
            let created = try await cluster.succeed("backup", "create", "quickstart", "-o=name")
            let backup = String(try #require(created.split { "/\n".contains($0) }.last))

            let clients = try UnprivilegedClients()
            try await withThrowingTaskGroup(of: Void.self) { group in
                // The fourth port is for a member that joins before another has left.
                for slot in 0..<4 { group.addTask { try await clients.call(port + 2 * slot) } }
                defer { clients.stop() }
                try await cluster.accepting {
                    try await cluster.succeed("scale", "quickstart", "--replicas=3")
                }
                try await awaitReady(cluster, clients) { $0.contains("quickstart-2") }
                try await cluster.succeed("replace", "quickstart-0")
                try await awaitReady(cluster, clients) { $0.contains("quickstart-3") }
                // A call may have taken effect although it failed.
                #expect(try await cluster.asRoot("get", "/secret", "--rev=2") == "/secret\nvalue\n")
                try await cluster.asRoot("put", "/secret", "changed")
                try await cluster.accepting {
                    try await cluster.succeed("restore", "quickstart", "--to", backup)
                }
                try await awaitReady(cluster, clients) { !$0.contains("quickstart-3") }
                #expect(try await cluster.asRoot("get", "/secret") == "/secret\nvalue\n")
                clients.stop()
                try await group.waitForAll()
            }
            await cluster.stop()
            let (violations, sentAway) = clients.state.withLock { ($0.violations, $0.sentAway) }
            #expect(violations.isEmpty)
            #expect(sentAway > 0, "no call reached a member before it was ready")
        }

        /// Waits until three members with such names are ready, and the tenant has read at each.
        private func awaitReady(
            _ cluster: RunningCluster,
            _ clients: UnprivilegedClients,
            _ areExpected: ([String]) -> Bool
        ) async throws {
            try await eventually("three members are ready", within: .seconds(120)) {
                let status = try cluster.status()
                let members = status["members"] as? [[String: Any]] ?? []
                let conditions = status["conditions"] as? [[String: Any]] ?? []
                let ready = conditions.first { $0["type"] as? String == "Ready" }
                return members.count == 3 && ready?["status"] as? String == "True"
                    && areExpected(members.compactMap { $0["name"] as? String })
            }
            clients.state.withLock { $0.portsRead = [] }
            try await eventually("the tenant reads at every member", within: .seconds(60)) {
                clients.state.withLock { $0.portsRead.count >= 3 }
            }
        }
    }
}

/// An anonymous client, and a tenant that may only read `/shop/key`. Both call every method.
private final class UnprivilegedClients: Sendable {
    struct State {
        var token: String?
        var violations: Set<String> = []
        var sentAway = 0
        var portsRead: Set<Int> = []
        var isStopped = false
    }

    let state = Mutex(State())
    private let calls: [SampleCall]

    private static let ownRead = "KV/Range of /shop/key"
    private static let openToAll: Set = [
        "Health/Check", "Health/Watch", "KV/Txn empty", "Auth/AuthStatus",
    ]
    private static let openToUsers = openToAll.union([
        ownRead, "Maintenance/Status", "Maintenance/Alarm", "Cluster/MemberList",
        "Cluster/MemberList local", "Lease/LeaseGrant", "Lease/LeaseLeases", "Lease/LeaseKeepAlive",
        "Lease/LeaseTimeToLive",
    ])

    init() throws {
        let range = try RangeRequest(textFormatString: #"key:"/shop/key" serializable:true"#)
        let path = "/etcdserverpb.KV/Range"
        let own = SampleCall(name: Self.ownRead, path: path, request: try range.serializedBytes())
        calls = try [own] + SampleCall.all()
    }

    func stop() { state.withLock { $0.isStopped = true } }

    /// Calls whichever member has this port, from the moment that it listens.
    func call(_ port: Int) async throws {
        while !state.withLock({ $0.isStopped }) {
            guard let connection = await SampleCall.connect(port) else {
                try await Task.sleep(for: .milliseconds(5))
                continue
            }
            let token = state.withLock { $0.token }
            let pending = Task { [calls] in try await calls.send(toPort: port, token: token) }
            let anonymous = try await calls.send(toPort: port, token: nil)
            let tenant = try await pending.value
            try check(anonymous, of: "anonymous", allowed: Self.openToAll, port)
            try check(tenant, of: "the tenant", allowed: Self.openToUsers, port)
            let read = tenant[Self.ownRead]
            if token == nil || read?.failure?.code == .unauthenticated,
                let new = try await SampleCall.logIn("shop", port: port)
            {
                state.withLock { $0.token = new }
            }
            // A member that serves is asked less often, but its exit is noticed at once.
            for _ in 0..<(read?.isAnswered == true ? 100 : 5) where connection.isOpen {
                try await Task.sleep(for: .milliseconds(10))
            }
            await connection.close()
        }
    }

    private func check(
        _ outcomes: [String: SampleCall.Outcome],
        of client: String,
        allowed: Set<String>,
        _ port: Int
    ) throws {
        try state.withLock { state in
            for (name, outcome) in outcomes {
                let refusal = outcome.failure?.message ?? ""
                if refusal.contains(/no connection available|learner/) { state.sentAway += 1 }
                guard case .succeeded(let bytes) = outcome else { continue }
                if !allowed.contains(name) { state.violations.insert("\(client) got \(name)") }
                guard name == Self.ownRead else { continue }
                state.portsRead.insert(port)
                if try RangeResponse(serializedBytes: Array(buffer: bytes)).kvs.isEmpty {
                    state.violations.insert("\(client) was told that /shop/key does not exist")
                }
            }
        }
    }
}
