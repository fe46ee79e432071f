import ClusterAPI
import Controller
import KubernetesAPI
import KubernetesRuntime
import Logging
import Synchronization
import Testing

/// Rejects a status with an API server's messages, for one cause at a time.
private final class OutdatedServer: APIServer {
    struct Refusal: Sendable {
        /// Part of the JSON of each status that is refused.
        let trigger: String
        let message: String

        static func field(_ name: String, in parent: String = "") -> Refusal {
            Refusal(
                trigger: "\"\(name)\":",
                message: "failed to create typed patch object (shop/db; etcd-operator.dev/v1alpha1,"
                    + " Kind=EtcdCluster): .status\(parent).\(name): field not declared in schema"
            )
        }

        static func value(_ value: String, at path: String) -> Refusal {
            Refusal(
                trigger: "\"\(value)\"",
                message: "\"db\" is invalid: [\(path): Unsupported value: \"\(value)\": supported "
                    + "values: \"A\", <nil>: Invalid value: \"null\": some rules were not checked]"
            )
        }
    }

    struct State {
        var refusals: [Refusal] = []
        var status = Object.null
        var attempts = 0
        var events: [Object] = []
    }

    let state = Mutex(State())

    var status: Object { state.withLock { $0.status } }
    var attempts: Int { state.withLock { $0.attempts } }
    var events: [Object] { state.withLock { $0.events } }

    func refuse(_ refusals: [Refusal]) { state.withLock { $0.refusals = refusals } }

    func send(_ request: APIRequest) async throws(APIError) -> Object {
        guard request.isStatus else {
            state.withLock { $0.events.append(request.body) }
            return request.body
        }
        let status = request.body["status"]
        let refusals: [Refusal] = state.withLock { state in
            state.attempts += 1
            return state.refusals
        }
        for refusal in refusals where status.json.contains(refusal.trigger) {
            throw APIError(status: 500, message: refusal.message)
        }
        state.withLock { $0.status = status }
        return request.body
    }
}

@Suite struct StatusKeeperTests {
    private let server: OutdatedServer
    private let keeper: StatusKeeper
    private let object: Object = ["metadata": ["name": "db", "namespace": "shop", "uid": "u1"]]
    private let ready: Object = [["type": "Ready", "status": "False", "message": "no quorum"]]
    private let zoned: Object = ["members": [["name": "db-0", "zone": "a"], ["name": "db-1"]]]
    private let zone = OutdatedServer.Refusal.field("zone", in: #".members[name="db-0"]"#)

    init() {
        let server = OutdatedServer()
        self.server = server
        keeper = StatusKeeper(
            server: server,
            clocks: Clocks(monotonicNow: { .zero }, wallNow: { Timestamp(seconds: 1000) }),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        )
    }

    private func write(_ status: Object, kind: String = "EtcdCluster") async throws {
        var written = object
        written["status"] = status
        let resource = APIResource(
            group: "etcd-operator.dev",
            version: "v1alpha1",
            plural: kind.lowercased() + "s",
            kind: kind
        )
        try await keeper.apply(resource, written, status: true)
    }

    private var existing: [Object] { [object] }

    private var readyMessage: String {
        server.status["conditions"].items.first?["message"].stringValue ?? ""
    }

    @Test func `a status is written without the fields that its CRD lacks`() async throws {
        server.refuse([zone, .field("tls")])
        var status = zoned
        status["tls", "mode"] = "Auto"
        status["readyReplicas"] = 1
        try await write(status)
        let members: Object = [["name": "db-0"], ["name": "db-1"]]
        let warning =
            "the CRDs are outdated, so the status lacks status.members.zone, status.tls; with the "
            + "operator's release, run: etcd-operator crd | kubectl apply --server-side "
            + "--force-conflicts -f -"
        #expect(server.status["members"] == members)
        #expect(server.status["warnings"] == Object.strings([warning]))

        // The next status takes one request, and makes no second Event.
        status["readyReplicas"] = 0
        try await write(status)
        #expect(server.status["readyReplicas"].intValue == 0)
        #expect(server.attempts == 4)
        #expect(server.events.count == 1)
        #expect(server.events.first?["message"].stringValue == warning)
        #expect(server.events.first?["reason"].stringValue == "StatusNotSaved")
    }

    @Test func `omitted status fields are written again once the CRD is updated`() async throws {
        server.refuse([zone])
        try await write(zoned)
        await keeper.retry { existing }
        #expect(server.attempts == 3)
        server.refuse([])
        await keeper.retry { existing }
        #expect(server.status == zoned)
        await keeper.retry { existing }
        #expect(server.attempts == 4)
    }

    @Test(arguments: ["status.tls.clients[1].reason", "tls.clients[1].reason"])
    func `an enum value that the CRD lacks is omitted together with its object`(path: String)
        async throws
    {
        server.refuse([.value("OldCA", at: path)])
        let kept: Object = ["name": "a", "reason": "Expiring"]
        let refused: Object = ["name": "b", "reason": "OldCA"]
        try await write(["tls": ["clients": .list([kept, refused])]])
        #expect(server.status["tls", "clients"].items == [kept])
    }

    @Test(arguments: ["EtcdUser", "EtcdBackup", "EtcdCluster"])
    func `if the CRD lacks status.warnings, the Ready condition carries the warning`(kind: String)
        async throws
    {
        server.refuse([.field("bytes", in: #".ranges[range="/a.b]\" c"]"#), .field("warnings")])
        let status: Object = ["conditions": ready, "ranges": [["range": "r", "bytes": 1]]]
        try await write(status, kind: kind)
        #expect(readyMessage.hasPrefix("no quorum; the CRDs are outdated"))
        #expect(server.events.first?["involvedObject", "kind"].stringValue == kind)

        // A restarted operator begins with the status that it reads back.
        server.refuse([])
        try await write(server.status, kind: kind)
        #expect(readyMessage == "no quorum")
    }

    @Test func `metrics show the observed state even if every status write fails`() async throws {
        server.refuse([OutdatedServer.Refusal(trigger: "{", message: "a webhook is down")])
        var status = ClusterStatus()
        status.readyReplicas = 2
        let observed = Object(FieldTree(encoding: status))
        await #expect(throws: APIError.self) { try await write(observed) }
        #expect(server.attempts == 1)
        let clusters = KubernetesMetrics.clusters(in: keeper.observed([object]), isLeader: true)
        #expect(clusters.first?.status?.readyReplicas == 2)
    }

    @Test func `the cached status of a deleted EtcdCluster is dropped`() async throws {
        try await write(zoned)
        await keeper.retry { [] }
        #expect(keeper.observed([object]) == [object])
    }
}
