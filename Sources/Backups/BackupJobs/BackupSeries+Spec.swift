package import Backup
package import ClusterAPI
package import Controller
import DiskIO
package import Machine
import SystemClock

extension ClusterSpec.Backup {
    /// Where backups are, for people; nil where there are none.
    var place: String? {
        if let folder = store.folder { return folder }
        return store.s3.map { s3 in
            // A bucket of the same name elsewhere has other backups.
            "s3://\(s3.bucket)\(s3.prefix.map { "/\($0)" } ?? "")"
                + (s3.endpoint.map { " at \(withoutTrailingSlashes($0))" } ?? "")
        }
    }

    /// What backups are sealed with.
    package func keyRing() throws(OperatorError) -> KeyRing {
        guard let keyFile else { return .none }
        try checkSecret(keyFile)
        return try storing { () throws(StoreError) in
            try KeyRing(readingFrom: keyFile, on: FileDisk())
        }
    }
}

extension BackupSeries {
    /// The backups of a cluster, where a spec says that they are.
    package init(
        of cluster: ClusterName,
        _ spec: ClusterSpec.Backup
    ) throws(OperatorError) {
        if let folder = spec.store.folder {
            // Below a mount point there is a folder too, and it looks like a store that is empty.
            if let point = MountTable().missing(for: folder) {
                throw OperatorError(
                    .store,
                    "nothing is mounted at \(point)",
                    at: folder,
                    remedy: "mount the backup volume"
                )
            }
            let store = try storing { () throws(StoreError) in try FolderStore(folder) }
            self.init(of: cluster, in: store)
            hasKey = spec.keyFile != nil
            return
        }
        guard let s3 = spec.store.s3 else {
            throw OperatorError(
                .notFound,
                "\(cluster.argument) has no backup store",
                remedy: "set spec.backup.store in its spec file"
            )
        }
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
        let credentials = S3Credentials(
            file: s3.credentialsFile,
            profile: s3.profile,
            variable: { environment($0) },
            now: wallNow
        )
        self.init(of: cluster, in: S3Store(configuration, credentials))
        hasKey = spec.keyFile != nil
    }

    /// The same together with the changes that the store has not taken yet: to be read from.
    ///
    /// - Parameter known: Where they wait; nil where nothing is known of the cluster here.
    package init(
        of cluster: ClusterName,
        _ spec: ClusterSpec.Backup,
        with known: ClusterDirectory?
    ) throws(OperatorError) {
        let series = try BackupSeries(of: cluster, spec)
        let log = known.map { LogDirectory(of: $0.backups) }
        let store: (any ObjectStore)? = log.map { StoreWithLog(series.store, $0, of: cluster) }
        self.init(of: cluster, in: store ?? series.store)
        hasKey = series.hasKey
    }
}

extension BackupSeries {
    /// One of the backups, by its name or as `latest`. Whoever names one that was found damaged
    /// wants to see for himself.
    ///
    /// - Parameter uid: Tells the cluster from others of its name; nil where nothing is known of it
    ///   here.
    package func backup(
        _ name: String,
        in contents: Contents,
        of uid: String?
    ) throws(OperatorError) -> Backup {
        let damaged = contents.damaged.first { $0.name == name }
        if let found = contents.backup(name, of: uid) ?? damaged { return found }
        if let problem = contents.problems[name] {
            throw OperatorError(.damaged, "\(name) cannot be used: \(problem)")
        }
        throw OperatorError(
            .notFound,
            "\(store.place) has no backup \(name) of \(cluster)",
            remedy: "list the backups with `etcd-operator backup list \(cluster.argument)`, or "
                + "specify a revision or a time such as 2026-11-22T10:15:00Z"
        )
    }
}

/// Does something with a store; its errors are the operator's.
package func storing<Result>(
    _ body: () throws(StoreError) -> Result
) throws(OperatorError) -> Result {
    do throws(StoreError) {
        return try body()
    } catch {
        let code: OperatorError.Code =
            switch error.kind {
            case .notFound: .notFound
            case .damaged: .damaged
            default: .store
            }
        throw OperatorError(code, error.description)
    }
}
