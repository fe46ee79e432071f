import Foundation

/// A mock of Azure Blob Storage or Google Cloud Storage and of its token services, with one empty
/// container or bucket. The programs are in `Tests/BackupTests/Testdata/stores`.
package struct CloudStoreServer: Decodable, Sendable {
    package enum Service: String, CaseIterable, Sendable {
        case azure
        case gcs
    }

    package static let account = "account"
    /// Also the name of Azure's container.
    package static let bucket = "backups"
    /// The only token that the mocks accept for a workload identity.
    package static let federatedToken = "projected-token"

    /// The root of the storage and token services.
    package let url: String
    /// For the spec.
    package let endpoint: String
    /// The text of a `credentialsFile`.
    package let credentials: String
    package let readOnlyCredentials: String
    /// The server's self-signed certificate; empty without TLS.
    package let certificate: String
    /// Azure only.
    package let key: String?
    package let sas: String?
    /// GCS only, for an external account.
    package let audience: String?
    package let impersonationURL: String?

    /// Runs `body` with a new server. Skips the test if Python's packages are not installed.
    ///
    /// - Parameter host: The address of this machine to listen on.
    package static func with(
        _ service: Service,
        on host: String = "127.0.0.1",
        usesTLS: Bool = false,
        _ body: (CloudStoreServer) async throws -> Void
    ) async throws {
        try await with(mock: service.rawValue, on: host, usesTLS: usesTLS, body)
    }

    /// - Parameter mock: A `Service`, or `s3` for a mock that has no credentials.
    package static func with(
        mock service: String,
        on host: String = "127.0.0.1",
        usesTLS: Bool = false,
        _ body: (CloudStoreServer) async throws -> Void
    ) async throws {
        try require("Python's cryptography", isThere: PythonClients.python != nil)
        let directory = "\(repositoryRoot())/Tests/BackupTests/Testdata/stores"
        var arguments = ["-B", "\(directory)/mock_\(service).py", "--host", host]
        if usesTLS { arguments.append("--tls") }
        let program = try Program(PythonClients.python ?? "", arguments, directory: "/")
        defer { program.signal(9) }
        try await eventually("the mock of \(service) listens", within: .seconds(60)) {
            if !program.isRunning { throw NotInTime(description: "it exited: \(program.errors)") }
            return program.output.hasSuffix("\n")
        }
        try await body(try JSONDecoder().decode(Self.self, from: Data(program.output.utf8)))
    }

    /// Points the token services that have a default address at this server.
    package var environment: [String: String] {
        ["AZURE_AUTHORITY_HOST": url, "GCE_METADATA_HOST": url.replacing(/^https?:../, with: "")]
    }

    /// Injects the faults that `mock_store.py` lists, into a server without TLS.
    ///
    /// - Returns: The method and target of each request since the last call.
    @discardableResult
    package func inject(_ faults: [String: Any] = [:]) async throws -> [String] {
        let json = String(
            decoding: try JSONSerialization.data(withJSONObject: faults),
            as: UTF8.self
        )
        let outcome = try await Program.run(
            "/usr/bin/curl",
            ["-sS", "--fail", "--noproxy", "*", "--data-binary", json, "\(url)/_mock"]
        )
        guard outcome.status == 0 else { throw NotInTime(description: outcome.errors) }
        return try JSONDecoder().decode([String].self, from: Data(outcome.output.utf8))
    }
}
