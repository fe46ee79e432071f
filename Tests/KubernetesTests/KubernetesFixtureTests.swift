import AgentProtocol
import ClusterAPI
import Controller
import KubernetesAPI
import KubernetesRuntime
import Logging
import Planning
import StateFiles
import Synchronization
import TestKit
import Testing

/// What earlier releases stored on Kubernetes and sent between operator and agents is still
/// understood. `.ci/make-kubernetes-fixture` records the archives.
@Suite struct KubernetesFixtureTests {
    static let releases = ["0306a36"]

    @Test(arguments: releases)
    func `a stored record, journal and status load whole`(release: String) async throws {
        let objects = try await read("objects.json", of: release)["items"].items
        let resource = try #require(objects.first { $0["kind"] == "EtcdCluster" })
        let server = RecordServer()
        for object in objects where object["kind"] == "ConfigMap" {
            server.state.withLock { $0.objects["configmaps/\(object.name)"] = object }
        }
        let stored = server.object("configmaps/secure-record")["data"].stringFields
        let records = ConfigMapRecords(
            resource: resource,
            api: server,
            clocks: Clocks(monotonicNow: { .zero }, wallNow: { Timestamp(seconds: 2_000_000_000) }),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        )

        let record = try #require(try await records.load())
        let file = try parse(stored["cluster.json"])
        #expect(file["format"] == 4)
        #expect(try lostFields(of: file["body"], in: record) == [])
        #expect(String(records.epoch - 1) == stored["epoch"])
        #expect(records.nodes == (try parse(stored["nodes"]).stringFields))

        let status = try #require(try await records.status())
        #expect(try lostFields(of: resource["status"], in: status) == [])

        let lines = server.object("configmaps/secure-journal")["data"].stringFields.values
            .flatMap { $0.split(separator: "\n") }
        let journal = try await records.journal()
        #expect(!journal.isEmpty && journal.count == lines.count)
    }

    /// A message that loses nothing when it is decoded and encoded again works in both directions:
    /// from an old sender, and to an old receiver.
    @Test(arguments: releases)
    func `recorded agent messages keep every field`(release: String) async throws {
        let exchanges = try await read("messages.json", of: release).fields
        let paths = Set(exchanges.values.compactMap { $0["path"].stringValue })
        #expect(paths == Set(Self.routes.keys))
        for (name, exchange) in exchanges {
            let route = try #require(Self.routes[exchange["path"].stringValue ?? ""])
            let reply = exchange["status"] == "200" ? route.response : OperatorError.self
            for (part, type) in [("request", route.request), ("response", reply)] {
                let text = try #require(exchange[part].stringValue)
                let value = try JSON.decode(type, from: text.utf8)
                #expect(try lostFields(of: parse(text), in: value) == [], "\(name) \(part)")
            }
        }
    }

    /// The recorded cluster never needed these.
    @Test func `orders for rare faults keep their JSON`() throws {
        let orders: [(any Encodable, String)] = [
            (Order.markDamaged(reason: "torn"), #"{"markDamaged":{"reason":"torn"}}"#),
            (Order.isAuthenticationEnabled, #"{"isAuthenticationEnabled":{}}"#),
            (Order.clusterVersion, #"{"clusterVersion":{}}"#),
            (WorkOrder.cancelFetch, #"{"cancelFetch":{}}"#),
            (WorkOrder.dropFetchedSnapshot, #"{"dropFetchedSnapshot":{}}"#),
        ]
        for (order, json) in orders {
            #expect(String(decoding: JSON.encode(order, pretty: false), as: UTF8.self) == json)
        }
    }

    private typealias Message = any (Codable & Sendable).Type

    private static let routes: [String: (request: Message, response: Message)] = [
        AgentRequest.observePath: (AgentRequest.Observe.self, AgentReport.self),
        AgentRequest.orderPath: (AgentRequest.Execute.self, OrderResult.self),
        AgentRequest.tracePath: (AgentRequest.Recipient.self, TraceReport.self),
        AgentRequest.observeWorkPath: (AgentRequest.ObserveWork.self, WorkReport.self),
        AgentRequest.workOrderPath: (AgentRequest.ExecuteWork.self, OrderResult.self),
    ]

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
