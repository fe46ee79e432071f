import Foundation
import TestKit
import Testing

/// A kube-apiserver on loopback that stores its data in a scenario's etcd.
struct ScenarioAPIServer: Sendable {
    private let port = Int.random(in: 20_000...29_999)

    /// Runs `body` once the server is ready.
    ///
    /// - Parameter directory: Has `ca.crt`, `tls.crt` and `tls.key` for etcd.
    static func run(
        endpoints: String,
        prefix: String = "/registry",
        in directory: String,
        _ body: (ScenarioAPIServer) async throws -> Void
    ) async throws {
        let (server, key, tokens) = (Self(), "\(directory)/accounts.key", "\(directory)/tokens.csv")
        try await ScenarioNamespace.run("openssl", ["genrsa", "-out", key, "2048"])
        try Data("admin,admin,1,system:masters\n".utf8).write(to: URL(fileURLWithPath: tokens))
        let process = try Program(
            try #require(installed("kube-apiserver")),
            [
                "--etcd-servers=\(endpoints)", "--etcd-cafile=\(directory)/ca.crt",
                "--etcd-certfile=\(directory)/tls.crt", "--etcd-keyfile=\(directory)/tls.key",
                "--etcd-prefix=\(prefix)", "--etcd-compaction-interval=0",
                "--cert-dir=\(directory)/serving", "--bind-address=127.0.0.1",
                "--secure-port=\(server.port)", "--advertise-address=10.0.0.1",
                "--endpoint-reconciler-type=none", "--token-auth-file=\(tokens)",
                "--authorization-mode=RBAC", "--service-account-issuer=https://scenario",
                "--service-account-key-file=\(key)", "--service-account-signing-key-file=\(key)",
            ]
        )
        defer { process.signal(SIGKILL) }
        do {
            try await server.waitUntilReady()
        } catch {
            throw ScenarioFailure("\(error): \(process.errors.suffix(2000))")
        }
        try await body(server)
    }

    func waitUntilReady() async throws {
        try await pollKubernetes("the kube-apiserver is ready") {
            (try? await request("GET", "/readyz")) == "ok"
        }
    }

    /// Returns the response. Throws if its status is an error.
    @discardableResult
    func request(_ method: String, _ path: String, json: String? = nil) async throws -> String {
        let headers = ["-HAuthorization: Bearer admin", "-HContent-Type: application/json"]
        return try await ScenarioNamespace.run(
            "curl",
            ["-fsSk", "-m10", "-X\(method)", "https://127.0.0.1:\(port)\(path)"] + headers
                + (json.map { ["-d", $0] } ?? [])
        )
    }

    /// Repeats `check` while `body` runs, and throws if it ever fails.
    func checking(
        _ check: @escaping @Sendable (ScenarioAPIServer) async throws -> Void,
        during body: () async throws -> Void
    ) async throws {
        let checker = Task { () -> String? in
            while (try? await Task.sleep(for: .milliseconds(500))) != nil {
                do {
                    try await check(self)
                } catch {
                    if !Task.isCancelled { return "\(error)" }
                }
            }
            return nil
        }
        defer { checker.cancel() }
        try await body()
        checker.cancel()
        if let failure = await checker.value {
            throw ScenarioFailure("the kube-apiserver did not serve: \(failure)")
        }
    }
}
