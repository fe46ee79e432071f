import Foundation
import PKI
import TLS
import TestKit
import Testing

extension TLSSettings {
    /// For a client with the certificate and key in `identity`.
    static func client(identity: String, key: String? = nil, authorities: String) -> TLSSettings {
        var settings = TLSSettings()
        settings.certificate = .file(identity)
        settings.key = .file(key ?? identity)
        settings.trustedCAs = .file(authorities)
        return settings
    }
}

/// What scenarios with TLS do and read.
extension LoadedCluster {
    /// Runs etcdctl through `exec`.
    func exec(_ arguments: String...) async throws -> Program.Outcome {
        try await Program.run(
            "\(builtPrograms())/etcd-operator",
            ["exec", "--state-dir", cluster.stateDirectory, "--", "etcdctl"] + arguments
        )
    }

    /// Saves the applications' files in a new directory, and returns etcdctl's flags for them.
    func saveCredentials(as name: String) async throws -> [String] {
        let path = "\(cluster.folder.path)/\(name)"
        let done = try await cluster.operatorCommand(
            "credentials",
            "quickstart",
            "--output-dir",
            path
        )
        try #require(done.status == 0, "\(done.errors)")
        return ["--cacert=\(path)/ca.crt", "--cert=\(path)/tls.crt", "--key=\(path)/tls.key"]
    }

    /// Whether etcdctl can read with these flags.
    func admits(_ flags: [String], at endpoint: String? = nil) async throws -> Bool {
        let arguments = flags + ["get", "answer", "--command-timeout=2s"]
        return try await cluster.etcdctl(arguments, endpoint: endpoint).status == 0
    }

    /// Expects etcdctl to read with these flags. A busy machine or an election may fail an attempt,
    /// so only a refusal of the user is final.
    func expectAdmission(
        _ flags: [String],
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        let arguments = flags + ["get", "answer", "--dial-timeout=10s", "--command-timeout=10s"]
        let refusal = /permission denied|authentication failed|user name is empty/
        var outcome = try await cluster.etcdctl(arguments)
        for _ in 0..<2 where outcome.status != 0 && !outcome.errors.contains(refusal) {
            outcome = try await cluster.etcdctl(arguments)
        }
        #expect(outcome.status == 0, "\(outcome.errors)", sourceLocation: sourceLocation)
    }

    /// Waits until three members run, all with TLS only or all without it.
    func settle(withTLS isWanted: Bool) async throws {
        try await eventually("TLS is \(isWanted ? "on" : "off")", within: .seconds(180)) {
            let record = try readStatus("\(self.folder)/cluster.json")
            let members = record["members"] as? [[String: Any]] ?? []
            guard record["rollout"] == nil, members.count == 3 else { return false }
            return members.allSatisfy { member in
                guard let launch = member["launch"] as? [String: Any] else { return false }
                guard let tls = launch["tls"] as? [String: Any] else { return !isWanted }
                return isWanted && tls["allowsPlaintext"] as? Bool == false
            }
        }
        try await settle(with: 3)
    }

    func rotation() throws -> String? {
        (try status()["tls"] as? [String: Any])?["rotation"] as? String
    }
}

/// A user's own CAs, and the three directories of `spec.tls.provided`.
struct ProvidedFiles {
    let path: String
    private let client: CertificateAuthority
    private let peer: CertificateAuthority

    init(in path: String) throws {
        self.path = path
        client = try CertificateAuthority.create(name: "user's client CA")
        peer = try CertificateAuthority.create(name: "user's peer CA")
        for name in ["server", "peer", "operator"] { try issue(name) }
    }

    var field: String {
        let entries = ["server", "peer", "operator"].map { "\($0): { directory: \(path)/\($0) }" }
        return "tls: { mode: Provided, provided: { \(entries.joined(separator: ", ")) } }"
    }

    var settings: TLSSettings {
        .client(
            identity: "\(path)/operator/tls.crt",
            key: "\(path)/operator/tls.key",
            authorities: "\(path)/server/ca.crt"
        )
    }

    /// For an etcd that the test starts.
    var memberFlags: [String] {
        var flags: [String] = []
        for (prefix, name) in [("--", "server"), ("--peer-", "peer")] {
            flags.append("\(prefix)cert-file=\(path)/\(name)/tls.crt")
            flags.append("\(prefix)key-file=\(path)/\(name)/tls.key")
            flags.append("\(prefix)trusted-ca-file=\(path)/\(name)/ca.crt")
        }
        return flags
    }

    /// Returns the new certificate.
    @discardableResult
    func issue(_ name: String, host: String = "127.0.0.1") throws -> String {
        let authority = name == "peer" ? peer : client
        let leaf = try authority.issue(
            name: name,
            hosts: [host],
            usages: [.server, .client],
            validity: .seconds(90 * 86_400)
        )
        let directory = "\(path)/\(name)"
        try FileManager.default.createDirectory(
            atPath: directory,
            withIntermediateDirectories: true
        )
        try writePrivately(leaf.key, to: directory + "/tls.key")
        try writePrivately(leaf.certificate, to: directory + "/tls.crt")
        try writePrivately(authority.certificate, to: directory + "/ca.crt")
        return leaf.certificate
    }
}

func writePrivately(_ text: String, to path: String) throws {
    let isWritten = FileManager.default.createFile(
        atPath: path,
        contents: Data(text.utf8),
        attributes: [.posixPermissions: 0o600]
    )
    try #require(isWritten)
}
