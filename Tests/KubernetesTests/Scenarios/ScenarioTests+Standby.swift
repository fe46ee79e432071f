import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import SwiftProtobuf
import Synchronization
import TestKit
import Testing

extension ScenarioTests {
    /// Prints the time to the first write, and the writes that were lost. E2E_STANDBY_MIB sets the
    /// size of the data.
    @Test(.allScenarios, .kubeLab)
    func `a standby is promoted after its source's namespace is deleted`() async throws {
        try await loadAndPromoteStandby()
    }

    @Test(.scenarios("upgrade"), .kubeLab)
    func `a standby of the previous release is converted and promoted`() async throws {
        let new = try #require(environment("E2E_IMAGE"))
        let old = try #require(environment("E2E_PREVIOUS_IMAGE"))
        let checkout = try #require(environment("E2E_PREVIOUS_CHECKOUT"))
        try await loadAndPromoteStandby(release: (old, checkout)) { source in
            try await source.step("helm upgrade") { try await upgradeOperator(source, to: new) }
        }
    }

    private func loadAndPromoteStandby(
        release: (image: String, checkout: String)? = nil,
        meanwhile: (_ source: ScenarioCluster) async throws -> Void = { _ in }
    ) async throws {
        let mebibytes = environment("E2E_STANDBY_MIB").flatMap { Int($0) } ?? 16
        try await S3Server.withMoto(on: Self.labAddress) { server in
            let store = """
                {s3: {bucket: \(S3Server.bucket), region: \(S3Server.region), \
                endpoint: '\(server.endpoint)', credentialsSecretRef: {name: s3}}}
                """
            let secure = "tls: {mode: Auto}, auth: {enabled: true}"
            let manifest = ScenarioCluster.manifest("{\(secure)}")
            try await ScenarioCluster.run(
                "source",
                manifest: manifest,
                access: .secrets,
                release: release
            ) { source in
                let site = ScenarioNamespace(name: source.namespace.name + "-standby")
                try await source.step("write \(mebibytes) MiB") { try await source.fill(mebibytes) }
                let edited: String =
                    Self.secret(server.accessKey, server.secretKey)
                    + ScenarioCluster.manifest(
                        "{\(secure), backup: {store: \(store), schedule: ''}}"
                    )
                try await source.namespace.editCluster { try await source.namespace.apply(edited) }
                try await pollKubernetes("the delta log runs", within: .seconds(600)) {
                    try await source.get("{.status.backup.log.time}") != ""
                }
                let keys = try await server.readOnlyKeys()
                let standby =
                    "standby: {cluster: \(source.namespace.name)/quickstart, store: \(store), "
                    + "allMembers: true}"
                try await site.create()
                do {
                    try await source.step("load the standby") {
                        try await site.apply(
                            Self.secret(keys.access, keys.secret)
                                + ScenarioCluster.manifest("{\(secure), \(standby)}")
                        )
                        try await site.awaitReady()
                    }
                    try await meanwhile(source)
                    try await Task.sleep(for: .seconds(25))
                    try #require(try await !source.hasRelayedSnapshot())
                    try await promote(site, afterLosing: source)
                } catch {
                    await site.printDiagnostics(ofPods: ScenarioCluster.selector)
                    throw error
                }
                try await site.kubectl("delete", "namespace", site.name, "--wait=false")
            }
        }
    }

    /// The Secret `s3`, as a document that another can follow.
    static func secret(_ accessKey: String, _ secretKey: String) -> String {
        """
        apiVersion: v1
        kind: Secret
        metadata: {name: s3}
        stringData: {AWS_ACCESS_KEY_ID: "\(accessKey)", AWS_SECRET_ACCESS_KEY: "\(secretKey)"}
        ---

        """
    }

    private func promote(_ site: ScenarioNamespace, afterLosing source: ScenarioCluster)
        async throws
    {
        // Without a grace period, the delta log gets no chance to upload what it has.
        try await site.kubectl("delete", "namespace", source.namespace.name, "--wait=false")
        try await source.namespace.kubectl("delete", "pods", "--all", "--force", "--grace-period=0")
        try await pollKubernetes("the source takes no writes") {
            let before = source.writes
            try await Task.sleep(for: .seconds(3))
            return source.writes == before
        }
        let start = ContinuousClock.now
        // Waiting for the status would add to the time that is measured.
        let patch = #"-p={"spec":{"standby":{"promote":true}}}"#
        try await site.kubectl("patch", ScenarioCluster.object, "--type=merge", patch)
        var secrets = ScenarioSecrets()
        try await eventually("the promoted cluster takes a write", within: .seconds(120)) {
            if secrets.root == nil { secrets = try await ScenarioSecrets(in: site) }
            let client = secrets.client(in: site)
            defer { Task { await client.close() } }
            let request = PutRequest.with { $0.key = Data("first".utf8) }
            return (try? await client.put(request, timeout: .seconds(1))) != nil
        }
        ScenarioCluster.report("promotion to the first write", since: start)

        let all = RangeRequest.with {
            ($0.key, $0.rangeEnd) = (Data("key-".utf8), Data("key.".utf8))
        }
        let found = Set(
            try await site.read(all).kvs.map { String(decoding: $0.key, as: UTF8.self) }
        )
        let written = source.writer.keys
        let lost = Array(written.drop { found.contains($0) })
        try #require(lost.count < written.count && found.isDisjoint(with: lost))
        let times = source.writer.times.withLock { times in lost.compactMap { times[$0] } }
        let span: Duration = times.first.map { times[times.count - 1] - $0 } ?? .zero
        ScenarioCluster.log(
            "kubernetes: lost the last \(lost.count) of \(written.count) writes: \(span)"
        )
        ScenarioCluster.report("promotion to the end of the check", since: start)
        try await pollKubernetes("all members serve", within: .seconds(600)) {
            try await site.get(ScenarioCluster.object, "{.status.readyReplicas}") == "3"
        }
        ScenarioCluster.report("promotion to three members", since: start)
        // Members that joined later would have other names.
        let names = try await site.get(ScenarioCluster.object, "{.status.members[*].name}")
        try #require(names == "quickstart-0 quickstart-1 quickstart-2")
        try await site.requireFill()
    }
}

extension ScenarioNamespace {
    /// Reads the first batch that `fill` wrote.
    func requireFill() async throws {
        let batch = RangeRequest.with {
            ($0.key, $0.rangeEnd) = (Data("fill/0/".utf8), Data("fill/00".utf8))
        }
        let sizes = try await read(batch).kvs.map { $0.value.count }
        try #require(sizes == Array(repeating: 16 << 10, count: 32))
    }

    fileprivate func awaitReady() async throws {
        let ready = #"{.status.conditions[?(@.type=="Ready")].status}"#
        try await pollKubernetes("the standby is ready", within: .seconds(600)) {
            try await get(ScenarioCluster.object, ready) == "True"
        }
    }
}

extension ScenarioCluster {
    /// Writes incompressible values of 16 KiB.
    func fill(_ mebibytes: Int) async throws {
        let client = try await ScenarioSecrets(in: namespace).client(in: namespace)
        defer { Task { await client.close() } }
        let noise = try #require(FileHandle(forReadingAtPath: "/dev/urandom"))
        for batch in 0..<(2 * mebibytes) {
            var request = TxnRequest()
            request.success = (0..<32).map { index in
                RequestOp.with {
                    $0.requestPut.key = Data("fill/\(batch)/\(index)".utf8)
                    $0.requestPut.value = noise.readData(ofLength: 16 << 10)
                }
            }
            try await eventually("the values are written", within: .seconds(60)) {
                (try? await client.txn(request, timeout: .seconds(10))) != nil
            }
        }
    }
}

extension S3Server {
    fileprivate func readOnlyKeys() async throws -> (access: String, secret: String) {
        let output = try await boto(
            """
            import json
            iam = boto3.client("iam", region_name="us-east-1", endpoint_url="\(endpoint)",
                               aws_access_key_id="\(accessKey)",
                               aws_secret_access_key="\(secretKey)")
            iam.create_user(UserName="reader")
            allowed = {"Effect": "Allow", "Action": ["s3:Get*", "s3:List*"], "Resource": "*"}
            policy = json.dumps({"Version": "2012-10-17", "Statement": [allowed]})
            iam.put_user_policy(UserName="reader", PolicyName="read", PolicyDocument=policy)
            key = iam.create_access_key(UserName="reader")["AccessKey"]
            print(key["AccessKeyId"], key["SecretAccessKey"])
            """
        )
        let words = output.split(whereSeparator: \.isWhitespace).map(String.init)
        try #require(words.count == 2)
        return (words[0], words[1])
    }
}
