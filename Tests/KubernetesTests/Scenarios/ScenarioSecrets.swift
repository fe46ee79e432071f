import EtcdClient
import EtcdProto
import Foundation
import KubernetesAPI
import NIOCore
import NIOPosix
import TLS
import TestKit

/// What an application that mounts the cluster's client and root Secrets sees at one moment.
struct ScenarioSecrets: Sendable {
    /// Nil until the client Secret exists.
    var tls: TLSSettings?
    var authorities: String?
    var root: EtcdUser?

    init() {}

    init(in namespace: ScenarioNamespace) async throws {
        let output = try await namespace.kubectl(
            "get",
            "secrets",
            "--selector=\(ScenarioCluster.selector)",
            "--output=json"
        )
        let secrets: [Object] = try Object(json: Array(output.utf8))["items"].items
        func value(_ key: String, of suffix: String) -> String? {
            let secret: Object? = secrets.first { $0.name == "quickstart-\(suffix)" }
            guard let text = secret?["data", key].stringValue, let data = Data(base64Encoded: text)
            else { return nil }
            return String(decoding: data, as: UTF8.self)
        }
        if let password = value("password", of: "root") {
            root = EtcdUser(name: "root", password: password)
        }
        guard let trusted = value("ca.crt", of: "client"),
            let certificate = value("tls.crt", of: "client"),
            let key = value("tls.key", of: "client")
        else { return }
        var settings = TLSSettings()
        settings.trustedCAs = .text(trusted)
        settings.certificate = .text(certificate)
        settings.key = .text(key)
        tls = settings
        authorities = trusted
    }

    /// A client of the cluster's Service, with TLS if there are certificates.
    func client(in namespace: ScenarioNamespace) -> EtcdClient {
        let scheme = tls == nil ? "http" : "https"
        return EtcdClient(
            endpoint: "\(scheme)://quickstart.\(namespace.name).svc:2379",
            group: MultiThreadedEventLoopGroup.singleton,
            user: { root },
            tls: { tls }
        )
    }
}

extension ScenarioNamespace {
    /// The first answer of the cluster's Service, which may still route to a member that has
    /// stopped.
    func read(_ request: RangeRequest) async throws -> RangeResponse {
        try await firstAnswer("the cluster in \(name) answers a read") {
            let client = try await ScenarioSecrets(in: self).client(in: self)
            defer { Task { await client.close() } }
            return try await client.range(request)
        }
    }
}

/// What an application that mounts an EtcdUser's Secret sees at one moment, without TLS.
struct ScenarioLogin: Equatable, Sendable {
    let endpoint: String
    let user: EtcdUser

    /// Throws if the Secret does not exist or is incomplete.
    init(of name: String, in namespace: ScenarioNamespace) async throws {
        let template = "{.data.endpoints} {.data.username} {.data.password}"
        let output = try await namespace.get("secret/\(name)-etcd", template)
        let values: [String] = output.split(separator: " ")
            .compactMap { Data(base64Encoded: String($0)) }
            .map { String(decoding: $0, as: UTF8.self) }
        guard values.count == 3 else {
            throw ScenarioFailure("Secret \(name)-etcd lacks endpoints, username or password")
        }
        endpoint = values[0]
        user = EtcdUser(name: values[1], password: values[2])
    }

    func client() -> EtcdClient {
        EtcdClient(
            endpoint: endpoint,
            group: MultiThreadedEventLoopGroup.singleton,
            user: { [user] in user }
        )
    }
}
