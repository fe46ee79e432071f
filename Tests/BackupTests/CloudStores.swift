import Backup
import ClusterAPI
import DiskIO
import FoundationEssentials
import StorageDoubles
import TestKit
import Testing

/// Opens Azure and GCS stores on a mock. Tests get such stores only here, where the endpoint, the
/// metadata server and the token authority are always the mock.
final class CloudStores {
    static let partSize = 256 << 10

    let service: CloudStoreServer.Service
    let server: CloudStoreServer
    /// Has the server's credentials in `/credentials`.
    let disk = MemoryDisk()
    /// The waits before retries, which take no time.
    private(set) var pauses: [Duration] = []
    /// How far the stores' clock is ahead.
    var skew = Duration.zero

    private init(_ service: CloudStoreServer.Service, _ server: CloudStoreServer) {
        self.service = service
        self.server = server
    }

    static func with(
        _ service: CloudStoreServer.Service,
        usesTLS: Bool = false,
        _ body: (CloudStores) async throws -> Void
    ) async throws {
        try await CloudStoreServer.with(service, usesTLS: usesTLS) { server in
            let stores = CloudStores(service, server)
            try stores.write(server.credentials, to: "/credentials")
            try await body(stores)
        }
    }

    func write(_ text: String, to path: String) throws {
        _ = try disk.file(path, Array(text.utf8))
    }

    /// - Parameter proxy: A server that responds in place of the mock's storage service.
    func open(
        file: String? = "/credentials",
        variables: [String: String] = [:],
        bucket: String = CloudStoreServer.bucket,
        prefix: String? = nil,
        caFile: String? = nil,
        proxy: ScriptedServer? = nil
    ) -> any ObjectStore {
        let environment = variables.merging(server.environment) { _, mock in mock }
        let endpoint = proxy?.address ?? server.endpoint
        let now: () -> Timestamp = {
            Timestamp(seconds: Int64(Date().timeIntervalSince1970)).advanced(by: self.skew)
        }
        switch service {
        case .azure:
            var spec = ClusterSpec.Backup.Azure()
            (spec.account, spec.container, spec.prefix) = (CloudStoreServer.account, bucket, prefix)
            (spec.endpoint, spec.credentialsFile, spec.caFile) = (endpoint, file, caFile)
            return AzureStore(
                spec,
                variable: { environment[$0] },
                now: now,
                on: disk,
                pause: { self.pauses.append($0) },
                blockSize: Int64(CloudStores.partSize)
            )
        case .gcs:
            var spec = ClusterSpec.Backup.GCS()
            (spec.bucket, spec.prefix) = (bucket, prefix)
            (spec.endpoint, spec.credentialsFile, spec.caFile) = (endpoint, file, caFile)
            return GCSStore(
                spec,
                variable: { environment[$0] },
                now: now,
                on: disk,
                pause: { self.pauses.append($0) },
                chunkSize: Int64(2 * CloudStores.partSize)
            )
        }
    }
}

extension ObjectStore {
    func upload(_ bytes: [UInt8], as name: String) throws {
        try store(try MemoryDisk().file("/f", bytes), as: name) { _ in }
    }
}

/// Expects a `StoreError` of the given kind whose message includes `text`, and returns the message.
@discardableResult
func expectFailure<Value>(
    _ kind: StoreError.Kind,
    _ text: String,
    sourceLocation: SourceLocation = #_sourceLocation,
    _ body: () throws -> Value
) -> String {
    let error = #expect(throws: StoreError.self, sourceLocation: sourceLocation) { try body() }
    let message = error?.description ?? ""
    #expect(error?.kind == kind, "\(message)", sourceLocation: sourceLocation)
    #expect(message.contains(text), sourceLocation: sourceLocation)
    return message
}

/// Bytes that differ between the parts of an upload, built in blocks because tests are not
/// optimized.
func pattern(count: Int) -> [UInt8] {
    var bytes: [UInt8] = []
    for block in 0...(count / 4099) {
        bytes += [UInt8](repeating: UInt8(block % 251), count: 4099)
    }
    bytes.removeLast(bytes.count - count)
    return bytes
}
