import Adapters
import Backup
import ClusterAPI
import Controller
import DiskIO
import Libc
import ProcessesAndFiles

extension ClusterSpec.Backup.Store {
    /// The location, which also identifies the store in state files; nil if there is no store.
    var place: String? {
        func place(_ root: String, _ prefix: String?, _ endpoint: String?) -> String {
            let path = prefix.map { "/\($0)" } ?? ""
            // A bucket of the same name at another endpoint has other backups.
            let host = endpoint.map { " at \(withoutTrailingSlashes($0))" } ?? ""
            return root + path + host
        }
        if let folder { return folder }
        if let s3 { return place("s3://\(s3.bucket)", s3.prefix, s3.endpoint) }
        if let azure {
            let root = "azure://\(azure.account)/\(azure.container)"
            return place(root, azure.prefix, azure.endpoint)
        }
        return gcs.map { place("gs://\($0.bucket)", $0.prefix, $0.endpoint) }
    }

    /// - Parameters:
    ///   - slot: The store's position in the spec, for the advice in errors.
    ///   - usesReserve: A directory store may fill its disk.
    func open(
        for cluster: ClusterName,
        in slot: ClusterSpec.StoreSlot,
        usesReserve: Bool = false
    ) throws(OperatorError) -> any ObjectStore {
        if let store = host.store, isThere { return store(self) }
        if let folder {
            // An empty mount point would look like an empty store.
            if let point = MountTable().missing(for: folder) {
                throw OperatorError(
                    .store,
                    "nothing is mounted at \(point)",
                    at: folder,
                    remedy: "mount the backup volume"
                )
            }
            var store = try storing { () throws(StoreError) in try FolderStore(folder) }
            store.offload = host.offload
            if usesReserve { return store }
            store.checkRoom = { (size: Int64) throws(DiskError) in
                try FileDisk().checkRoom(for: size, to: "store backups in", folder, leaving: .store)
            }
            return store
        }
        if let s3 { return try open(s3, in: slot) }
        if let azure {
            if let file = azure.credentialsFile { try checkSecret(file) }
            return AzureStore(azure, variable: { environment($0) }, now: wallNow)
        }
        if let gcs {
            if let file = gcs.credentialsFile { try checkSecret(file) }
            return GCSStore(gcs, variable: { environment($0) }, now: wallNow)
        }
        throw OperatorError(
            .notFound,
            "\(cluster.argument) has no backup store",
            remedy: "set \(slot.path) in its spec file"
        )
    }

    /// Opens the store as one of two.
    func timed(
        for cluster: ClusterName,
        in slot: ClusterSpec.StoreSlot,
        timeout: Duration?,
        usesReserve: Bool = false
    )
        -> any ObjectStore
    {
        if let store = host.store { return store(self) }
        // HTTP requests have their own timeouts, and listing a large bucket takes many of them.
        let limit = timeout ?? .seconds(folder == nil ? 3600 : 300)
        return TimedStore(place: place ?? "", timeout: limit) { () throws(StoreError) in
            do throws(OperatorError) {
                return try open(for: cluster, in: slot, usesReserve: usesReserve)
            } catch {
                throw StoreError(.misconfigured, error.description, cause: error.cause)
            }
        }
    }

    private func open(
        _ s3: ClusterSpec.Backup.S3,
        in slot: ClusterSpec.StoreSlot
    ) throws(OperatorError) -> S3Store {
        if let file = s3.credentialsFile { try checkSecret(file) }
        var configuration = S3Store.Configuration(
            bucket: s3.bucket,
            prefix: (s3.prefix ?? "").split(separator: "/").joined(separator: "/"),
            region: s3.region,
            endpoint: s3.endpoint
        )
        configuration.isVirtualHost = s3.addressing == .virtualHost
        configuration.trustedCertificates = s3.caFile
        configuration.serverSideEncryption = s3.serverSideEncryption
        configuration.kmsKeyID = s3.kmsKeyID
        configuration.slot = slot
        let credentials = S3Credentials(
            file: s3.credentialsFile,
            profile: s3.profile,
            slot: slot,
            variable: { environment($0) },
            now: wallNow
        )
        return S3Store(configuration, credentials)
    }
}
