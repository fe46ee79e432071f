import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import NIOPosix
import SwiftProtobuf
import TLS
import TestKit
import Testing

/// A managed cluster with writers throughout. At the end, every acknowledged write must exist, and
/// all members must hold the same data.
final class LoadedCluster {
    /// An error, with diagnostics from the operator and the members.
    private struct Failure: Error, CustomStringConvertible {
        let error: any Error
        let told: [String]

        var description: String { "\(error)\n" + told.joined(separator: "\n") }
    }

    /// The initial engine of its members.
    let kind: Kind
    let cluster: RunningCluster
    let ledger: WriteLedger
    /// The compatibility version of embedded members in the next spec; nil omits it.
    var compatibility: String?

    private init(_ kind: Kind, _ cluster: RunningCluster) {
        self.kind = kind
        self.cluster = cluster
        let own = "\(cluster.stateDirectory)/clusters/default/quickstart/pki/operator"
        ledger = WriteLedger(tls: .client(identity: own + "/tls.pem", authorities: own + "/ca.crt"))
    }

    /// Runs a scenario on one cluster of each kind, concurrently.
    static func each(
        _ kinds: [Kind],
        replicas: Int = 3,
        _ fields: String = "",
        _ body: @escaping @Sendable (LoadedCluster) async throws -> Void
    ) async throws {
        try await sideBySide(kinds) { kind in
            try await with(kind, replicas: replicas, fields, body)
        }
    }

    static func with(
        _ kind: Kind,
        replicas: Int = 3,
        _ fields: String = "",
        compatibility: String? = nil,
        specInFolder: Bool = false,
        _ body: (LoadedCluster) async throws -> Void
    ) async throws {
        let network = "{ basePort: \(RunningCluster.nextPort()) }"
        let text = try spec(kind, replicas, network, fields, compatibility)
        let loaded = LoadedCluster(
            kind,
            try await RunningCluster.start(spec: text, inFolder: specInFolder)
        )
        loaded.compatibility = compatibility
        loaded.respec = { [unowned loaded] in
            try spec($2 ?? kind, $0 ?? replicas, $3 ?? network, $1 ?? fields, loaded.compatibility)
        }
        loaded.ledger.endpoints = try loaded.cluster.endpoints()
        let ledger = loaded.ledger
        let statusFile = loaded.cluster.statusFile
        let writers = Task {
            await withTaskGroup { group in
                for writer in 0..<3 { group.addTask { await ledger.write(as: writer) } }
                group.addTask { await ledger.follow(statusFile) }
            }
        }
        do {
            try await loaded.progress()
            try await body(loaded)
            try await loaded.progress()
        } catch {
            writers.cancel()
            await writers.value
            let shown = try? await loaded.cluster.operatorCommand("describe", "ec/quickstart")
            let events = try? await loaded.cluster.operatorCommand("events", "quickstart")
            let told = [shown?.output ?? "", events?.output ?? "", loaded.lastWords()]
            await loaded.cluster.stop()
            throw Failure(error: error, told: told)
        }
        writers.cancel()
        await writers.value
        try await loaded.check()
        await loaded.cluster.stop()
    }

    /// The spec with another number of members or other fields.
    private var respec: (Int?, String?, Kind?, String?) throws -> String = { _, _, _, _ in "" }

    /// A spec in plaintext, unless `fields` has `tls`.
    static func spec(
        _ kind: Kind,
        _ replicas: Int,
        _ network: String,
        _ fields: String,
        _ compatibility: String? = nil
    ) throws -> String {
        let options = compatibility.map { ", embedded: { compatibility: \"\($0)\" }" } ?? ""
        let engine =
            kind == .ours
            ? "{ type: embedded\(options) }"
            : "{ type: etcd, etcd: { binary: \(try kind.program()) } }"
        let tls = fields.contains("tls: ") ? "" : "\n  \(RunningCluster.plaintext)"
        return """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: { name: quickstart }
            spec:
              replicas: \(replicas)\(tls)
              engine: \(engine)
              network: \(network)
              healing: { unhealthyAfter: 3s, replaceAfter: 10s, quorumLoss: { after: 1s },
                dataLoss: { after: 1s } }
              \(fields)
            """
    }

    // MARK: What a test does

    /// Waits until new writes are acknowledged.
    func progress() async throws {
        let least = ledger.count + 30
        try await eventually("writes go on", within: .seconds(60)) { self.ledger.count >= least }
    }

    /// This and the other edits return when the operator has taken them.
    func scale(to replicas: Int) async throws {
        try await cluster.edit(respec(replicas, nil, nil, nil))
    }

    func edit(_ fields: String, _ kind: Kind? = nil) async throws {
        try await cluster.edit(spec(with: fields, kind))
    }

    func move(to network: String) async throws {
        try await cluster.edit(respec(nil, nil, nil, network))
    }

    /// The text that `edit` writes, for an edit that is rejected or made without an operator.
    func spec(with fields: String, _ kind: Kind? = nil) throws -> String {
        try respec(nil, fields, kind, nil)
    }

    func status() throws -> [String: Any] { try cluster.status() }

    /// Waits until the cluster is as specified, with these members; writers use them from then on.
    func settle(as names: [String]) async throws {
        _ = try await settle("\(names) serve") { $0 == names }
    }

    /// Waits until the cluster is as specified with `replicas` members, and returns their names.
    @discardableResult
    func settle(with replicas: Int) async throws -> [String] {
        try await settle("\(replicas) members serve") { $0.count == replicas }
    }

    private func settle(_ what: String, _ isSo: ([String]) -> Bool) async throws -> [String] {
        var names: [String] = []
        try await eventually(what, within: .seconds(90)) {
            let status = try self.status()
            let conditions = status["conditions"] as? [[String: Any]] ?? []
            let ready = conditions.first { $0["type"] as? String == "Ready" }
            names = Self.memberNames(in: status)
            return isSo(names) && ready?["status"] as? String == "True"
        }
        ledger.endpoints = try cluster.endpoints()
        return names
    }

    func memberNames() throws -> [String] { Self.memberNames(in: try status()) }

    private static func memberNames(in status: [String: Any]) -> [String] {
        let members = status["members"] as? [[String: Any]] ?? []
        return members.compactMap { $0["name"] as? String }
    }

    func data(of member: String) -> String {
        "\(cluster.stateDirectory)/clusters/default/quickstart/members/\(member)/data"
    }

    func process(of member: String) throws -> Int32 {
        try #require(cluster.members().first { $0.name == member }).pid
    }

    func waitForEvent(_ reason: String) async throws {
        try await eventually("the event \(reason)", within: .seconds(60)) {
            let outcome = try await self.cluster.operatorCommand("events", "quickstart")
            return outcome.output.contains(" \(reason) ")
        }
    }

    /// The caller must close the client.
    func client() throws -> EtcdClient {
        EtcdClient(
            endpoint: try cluster.endpoints()[0],
            group: MultiThreadedEventLoopGroup.singleton,
            user: { EtcdUser(parsing: WriteLedger.root) },
            tls: ledger.tls
        )
    }

    // MARK: Final checks

    private func check() async throws {
        let endpoints = try cluster.endpoints()
        let client = try client()
        let (found, newest) = try await firstAnswer("the writes are read") {
            try await self.allWrites(client)
        }
        await client.close()
        #expect(ledger.reused.isEmpty, "revisions were given twice")
        let lost = ledger.acknowledged.filter { found[$0.value] != $0.key }
        #expect(
            lost.isEmpty,
            "\(lost.count) of \(ledger.count) acknowledged writes, such as \(lost.prefix(3))"
        )
        try await compare(endpoints, at: newest)
        print("under load: \(kind): \(ledger.count) writes kept, \(endpoints.count) members equal")
    }

    /// The writers' keys with their values and revisions, and the newest revision.
    private func allWrites(
        _ client: EtcdClient
    ) async throws -> (found: [WriteLedger.Write: Int64], newest: Int64) {
        var found: [WriteLedger.Write: Int64] = [:]
        var start = Data("w/".utf8)
        while true {
            let page = try await client.range(
                .with {
                    $0.key = start
                    $0.rangeEnd = Data("w0".utf8)
                    $0.limit = 5_000
                }
            )
            for kv in page.kvs {
                let write = WriteLedger.Write(
                    key: String(decoding: kv.key, as: UTF8.self),
                    value: String(decoding: kv.value, as: UTF8.self)
                )
                found[write] = kv.modRevision
            }
            guard page.more, let last = page.kvs.last else { return (found, page.header.revision) }
            start = last.key + [0]
        }
    }

    private func compare(_ endpoints: [String], at revision: Int64) async throws {
        var hashes: [UInt32] = []
        for endpoint in endpoints {
            let client = EtcdClient(
                endpoint: endpoint,
                group: MultiThreadedEventLoopGroup.singleton,
                user: { EtcdUser(parsing: WriteLedger.root) },
                tls: ledger.tls
            )
            let hash = try await firstAnswer("\(endpoint) has revision \(revision)") {
                try await client.hashKV(revision: revision).hash
            }
            hashes.append(hash)
            await client.close()
        }
        #expect(Set(hashes).count == 1, "the members differ: \(hashes)")
    }
}

extension WriteLedger {
    /// Follows the endpoints in a status file until the task is cancelled.
    fileprivate func follow(_ statusFile: String) async {
        while !Task.isCancelled {
            let found = try? readStatus(statusFile)["endpoints"] as? [String]
            if let found, !found.isEmpty, found != endpoints { endpoints = found }
            _ = try? await Task.sleep(for: .milliseconds(100))
        }
    }
}
