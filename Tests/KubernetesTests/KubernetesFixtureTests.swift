import Adapters
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import KubernetesAPI
import KubernetesModel
import KubernetesRuntime
import Logging
import PKI
import StorageDoubles
import Synchronization
import TestKit
import Testing

/// The data that earlier releases stored on Kubernetes, and the last one's agent messages, decode.
/// `Tests/FixtureTools/make-kubernetes-fixture` records the archives.
@Suite struct KubernetesFixtureTests {
    static let releases = ["0306a36"] + releasesWithRecords
    /// Their archives also have a declared user, and each state that three records went through.
    static let releasesWithRecords =
        ["10a1ba88", "55a1731c", "65faf0b6", "512585be", "5f462170"] + releasesWithRevocations
    /// Their archives also have the CAs' Secret, and that of a deleted user.
    static let releasesWithRevocations = ["76ebbee2"]

    @Test(arguments: releases)
    func `an older release's cluster record, action journal and status load without loss`(
        release: String
    ) async throws {
        let objects = try await read("objects.json", of: release)["items"].items
        let resource = try #require(objects.first { $0["kind"] == "EtcdCluster" })
        let server = RecordServer()
        for object in objects where object["kind"] == "ConfigMap" {
            server.state.withLock { $0.objects["configmaps/\(object.name)"] = object }
        }
        let stored = server.object("configmaps/secure-record")["data"].stringFields
        let records = makeRecords(of: resource, on: server)

        let record = try #require(try await records.load())
        let file = try parse(stored["cluster.json"])
        #expect(file["format"] == 4)
        #expect(try lostFields(of: file["body"], in: record).allSatisfy(isMigratedKey))
        let acceptsLoss = record.accepted.spec.healing.quorumLoss.policy == .acceptLoss
        #expect(acceptsLoss == !file["body", "acceptsLoss"].isNull)
        #expect(String(records.epoch - 1) == stored["epoch"])
        #expect(records.nodes == (try parse(stored["nodes"]).stringFields))

        let status = try #require(try await records.status())
        // The engine is not read back: each write of the status takes it from the spec.
        let lost = try lostFields(of: resource["status"], in: status)
        #expect(lost.filter { $0 != ".engine" } == [])

        let lines = server.object("configmaps/secure-journal")["data"].stringFields.values
            .flatMap { $0.split(separator: "\n") }
        let journal = try await records.journal() + records.unfinishedSteps()
        #expect(!journal.isEmpty && journal.count == lines.count)
    }

    /// Loading a record writes it back with a new epoch. The last release must still decode it, so
    /// it must neither lose nor gain a field, apart from its migrations.
    @Test(arguments: releasesWithRecords)
    func `an older release's cluster records for standby, restore and adoption resave unchanged`(
        release: String
    ) async throws {
        let states = try await read("records.json", of: release).fields
        // Each is named after its cluster, its phase, and what was in progress.
        let expected = [
            "standby planned isStandby", "standby bootstrapped", "secure planned", "secure started",
            "secure bootstrapped reservedSeed", "secure bootstrapped reservedSeed stopping",
            "secure bootstrapped reservedSeed building", "secure bootstrapped replaced retiring",
            "etcd bootstrapped Joining", "etcd bootstrapped Retiring", "etcd bootstrapped Complete",
        ]
        for state in expected { #expect(states[state] != nil, "\(state)") }
        for (state, stored) in states {
            let key = "configmaps/\(stored.name)"
            let server = RecordServer()
            server.state.withLock { $0.objects[key] = stored }
            let old = try parse(stored["data", "cluster.json"].stringValue)
            let metadata: Object = ["name": old["body", "name"], "namespace": "default"]
            let records = makeRecords(of: ["metadata": metadata], on: server)
            _ = try await records.load()

            let written = server.object(key)
            let new = try parse(written["data", "cluster.json"].stringValue)
            #expect(written["data", "epoch"] != stored["data", "epoch"], "\(state)")
            let (before, after) = (old["body"], new["body"])
            let changed = differences(before, after, at: "") + differences(after, before, at: "")
            #expect(changed.filter { !isMigratedKey($0) } == [], "\(state)")
        }
    }

    @Test(arguments: releasesWithRecords)
    func `an older release's EtcdUser keeps its credentials, and its status loads`(release: String)
        async throws
    {
        let objects = try await read("objects.json", of: release)["items"].items
        let resource = try #require(objects.first { $0["kind"] == "EtcdUser" })
        let stored = try #require(objects.first { $0["kind"] == "Secret" })
        let user = UserResource(served: resource)
        #expect(user.rejection == nil)
        let status = try #require(user.status)
        #expect(try lostFields(of: resource["status"], in: status) == [])

        let bench = try await SecurityBench()
        await bench.runtime.maintain(bench.record)
        bench.put(stored, as: "shop-etcd")
        let secrets = UserSecrets(bench.runtime)
        let credentials = try #require(try await secrets.credentials(of: user))
        // With another value, the operator would generate a new password.
        #expect(credentials.rotation == "first")
        for key in ["username", "password", "ca.crt", "tls.crt", "tls.key", "gateway.crt"] {
            let value = try #require(bench.value(key, of: "shop-etcd"))
            #expect(credentials.files[key] == value, "\(key)")
        }

        try await secrets.save(credentials, of: user)
        let written = bench.secret("shop-etcd")
        #expect(differences(stored, written, at: "") == [".metadata.resourceVersion"])
    }

    @Test(arguments: releasesWithRevocations)
    func `a certificate that an older release revoked stays revoked`(release: String) async throws {
        let objects = try await read("objects.json", of: release)["items"].items
        let stored = try #require(objects.first { $0.name == "secure-pki" })
        let earlier = try await SecurityBench()
        try await earlier.reconcile()
        var secret = earlier.secret("orders-pki")
        secret["data"] = stored["data"]
        earlier.put(secret, as: "orders-pki")
        earlier.put(try await read("revoked.json", of: release), as: "former-etcd")

        let bench = try await SecurityBench(after: earlier)
        try await bench.reconcile()
        let former = try Certificate(pem: try #require(bench.value("tls.crt", of: "former-etcd")))
        let file = "/volume/clusters/default/orders/pki/members/orders-0/revoked-serials"
        #expect(try bench.pod.disk.read(file) == Array("\(former.serialNumber)\n".utf8))
    }

    /// A message that loses nothing when it is decoded and encoded again works in both directions:
    /// from an old sender, and to an old receiver.
    @Test func `the previous release's agent messages keep every field`() async throws {
        let exchanges = try await read("messages.json", of: previousRelease).fields
        let paths = Set(exchanges.values.compactMap { $0["path"].stringValue })
        #expect(paths == Set(Self.routes.keys))
        for (name, exchange) in exchanges {
            let route = try #require(Self.routes[exchange["path"].stringValue ?? ""])
            let reply = exchange["status"] == "200" ? route.response : OperatorError.self
            for (part, type) in [("request", route.request), ("response", reply)] {
                let text = try #require(exchange[part].stringValue)
                let decoded = try JSON.decode(type, from: text.utf8)
                // Beside `forAgent`, the release sent more of the record than its agents read.
                let hasAgentRecord = text.contains(#""forAgent""#)
                let lost = try lostFields(of: parse(text), in: decoded).filter { path in
                    let isUnread = hasAgentRecord && path.contains(".record.")
                    return !isRetiredKey(path) && !isMigratedKey(path)
                        && (!isUnread || path.contains(".forAgent"))
                }
                #expect(lost == [], "\(name) \(part)")
            }
        }
    }

    /// Its agents get them, and its operator sends them after a rollback.
    @Test(arguments: ["seed", "promoteStandby"])
    func `the previous release's commands that build a member are translated both ways`(
        label: String
    ) async throws {
        let requests = try await read("messages.json", of: previousRelease).fields.values
            .compactMap { $0["request"].stringValue }
        let text = try #require(requests.first { $0.contains("\"order\":{\"\(label)\"") })
        let request = try JSON.decode(AgentRequest.Execute.self, from: text.utf8)
        let current = try request.order.current(for: request.recipient.member)
        let (record, seeds): (ClusterRecord, [ClusterRecord.Member])
        switch request.order {
        case .seed(let member, _, _, _, let sent, _, let all, _):
            (record, seeds) = (sent, all ?? [member])
        case .promoteStandby(_, let sent, _, _): (record, seeds) = (sent, [])
        default: throw Script.Malformed("\(label) is another command")
        }
        func sent(to release: String) throws -> Object {
            let command = current.forAgent(of: MemberRelease(release), seeds: seeds, in: record)
            return try Object(json: JSON.encode(command, pretty: false))
        }
        #expect(try sent(to: "0.6.0") == Object(json: JSON.encode(request.order, pretty: false)))
        let (key, new) = try #require(try sent(to: "0.7.0").fields.first)
        #expect(key != label && new["order", "record", "accepted"].isNull)
    }

    /// Otherwise the next rollout would restart members whose settings it does not change.
    @Test func `the previous release's members have the flags and image hash of this one`()
        async throws
    {
        let objects = try await read("objects.json", of: previousRelease)["items"].items
        let stored = try #require(objects.first { $0.name == "secure-record" })
        let file = try #require(stored["data", "cluster.json"].stringValue)
        var record = try StateFile.decode(ClusterRecord.self, from: Array(file.utf8))
        let images = ImageStore(image: "release:1")
        let pinned = try images.pin(images.path(for: record.accepted.spec))
        record.beginRollout(
            to: record.accepted,
            program: pinned.program,
            sha256: pinned.sha256,
            trustHash: record.members.first?.launch?.tls?.trustHash
        )
        #expect(record.members.count == 3)
        for member in record.members {
            let wanted = try #require(record.wantedLaunch(of: member))
            #expect(wanted == member.launch)
        }
    }

    /// With another digest, the operator would send the files again in every reconcile.
    @Test func `certificate files have the digest that the previous release's agent reports`() {
        let files = [
            CertificateFile(name: "b.pem", content: "second"),
            CertificateFile(name: "a.pem", content: "first"),
        ]
        let digest = "019dc74c175c7ce2b9747b8be2881d39d31d61f1f7fe4a2fc8cc7afa0c30dc44"
        #expect(AgentReport.CertificateFiles.digest(of: files) == digest)
    }

    /// A recording may lack these.
    @Test func `rarely used agent commands keep their JSON encoding`() throws {
        let orders: [(any Encodable, String)] = [
            (MemberCommand.markDamaged(reason: "torn"), #"{"markDamaged":{"reason":"torn"}}"#),
            (MemberCommand.clusterVersion, #"{"clusterVersion":{}}"#),
            (WorkCommand.cancelFetch, #"{"cancelFetch":{}}"#),
            (WorkCommand.dropFetchedSnapshot, #"{"dropFetchedSnapshot":{}}"#),
        ]
        for (order, json) in orders {
            #expect(String(decoding: JSON.encode(order, pretty: false), as: UTF8.self) == json)
        }
    }

    /// What a record gets or loses when it is loaded.
    private func isMigratedKey(_ path: String) -> Bool {
        [
            ".spec.healing.leases", ".defaultLeases", ".compactsHistory",
            ".defaults.spec.engine.embedded", ".defaults.spec.tls", ".acceptsLoss",
            ".quorumLoss.policy",
        ]
        .contains(where: path.hasSuffix)
    }

    /// Only releases before the floor read these.
    private func isRetiredKey(_ path: String) -> Bool {
        [".writesUsers", ".buildsSeedsTogether", ".canLeaveService", ".revokesLeases"]
            .contains(path)
    }

    private typealias Message = any (Codable & Sendable).Type

    private static let routes: [String: (request: Message, response: Message)] = [
        AgentRequest.observePath: (AgentRequest.Observe.self, AgentReport.self),
        AgentRequest.orderPath: (AgentRequest.Execute.self, AgentCommandResult.self),
        AgentRequest.tracePath: (AgentRequest.Recipient.self, TraceReport.self),
        AgentRequest.observeWorkPath: (AgentRequest.ObserveWork.self, WorkReport.self),
        AgentRequest.workOrderPath: (AgentRequest.ExecuteWork.self, AgentCommandResult.self),
    ]

    private func makeRecords(of resource: Object, on server: RecordServer) -> ConfigMapRecords {
        ConfigMapRecords(
            resource: resource,
            api: server,
            clocks: Clocks(monotonicNow: { .zero }, wallNow: { Timestamp(seconds: 2_000_000_000) }),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        )
    }

    private func read(_ file: String, of release: String) async throws -> Object {
        let archive =
            "\(repositoryRoot())/Tests/KubernetesTests/Testdata/releases/\(release).tar.gz"
        let tar = try await Program.run(try #require(installed("tar")), ["-xOf", archive, file])
        try #require(tar.status == 0, "\(tar.errors)")
        return try parse(tar.output)
    }

    private func parse(_ text: String?) throws -> Object {
        try Object(json: Array(try #require(text).utf8))
    }

    /// The paths of the fields of `old` that `value` encodes differently or not at all.
    private func lostFields(of old: Object, in value: some Encodable) throws -> [String] {
        differences(old, try Object(json: JSON.encode(value, pretty: false)), at: "")
    }

    private func differences(_ old: Object, _ new: Object, at path: String) -> [String] {
        switch (old, new) {
        case (.map(let fields), .map):
            fields.flatMap { differences($0.value, new[$0.key], at: "\(path).\($0.key)") }
        case (.list(let olds), .list(let news)) where olds.count == news.count:
            zip(olds, news).flatMap { differences($0, $1, at: path + "[]") }
        default: old == new ? [] : [path]
        }
    }
}
