package import Backup
package import ClusterAPI
package import Controller
import DiskIO
package import ProcessesAndFiles

extension ClusterSpec.Backup {
    /// The location of the primary store; nil if there is none.
    var place: String? { store.place }

    /// The primary store, and the secondary if there is one.
    var stores: [Store] { secondary.store.isThere ? [store, secondary.store] : [store] }

    package func keyRing() throws(OperatorError) -> KeyRing {
        guard let keyFile else { return .none }
        return try Sudo.accessing(keyFile) { () throws(OperatorError) in
            try checkSecret(keyFile)
            return try storing { () throws(StoreError) in
                try KeyRing(readingFrom: keyFile, on: host.disk, field: keyField)
            }
        }
    }
}

extension BackupSeries {
    /// The backups of a cluster in the stores that its spec names.
    package init(
        of cluster: ClusterName,
        _ spec: ClusterSpec.Backup
    ) throws(OperatorError) {
        try self.init(of: cluster, spec, timeout: nil)
    }

    /// - Parameter timeout: How long one of two stores may make no progress; nil for the default.
    init(
        of cluster: ClusterName,
        _ spec: ClusterSpec.Backup,
        timeout: Duration?,
        usesReserve: Bool = false
    ) throws(OperatorError) {
        if spec.store.isThere, spec.secondary.store.isThere {
            let stores = zip(spec.stores, spec.slots).map {
                $0.timed(for: cluster, in: $1, timeout: timeout, usesReserve: usesReserve)
            }
            self.init(of: cluster, in: stores[0], secondary: stores[1], now: host.clocks.wallNow)
        } else {
            let slot = spec.slots[0]
            let opened = try spec.store.open(for: cluster, in: slot, usesReserve: usesReserve)
            self.init(of: cluster, in: opened, now: host.clocks.wallNow)
        }
        hasKey = spec.keyFile != nil
    }

    /// The backups of a cluster for reading, including the segments that are still queued for
    /// upload.
    ///
    /// - Parameter known: The cluster's directory, which holds the queue; nil if the cluster is
    ///   unknown on this machine.
    package init(
        of cluster: ClusterName,
        _ spec: ClusterSpec.Backup,
        with known: ClusterDirectory?
    ) throws(OperatorError) {
        let series = try BackupSeries(of: cluster, spec)
        func withLog(_ store: any ObjectStore) -> any ObjectStore {
            guard let known else { return store }
            let log = LogDirectory(of: known.backups)
            return StoreWithLog(store: store, log: log, cluster: cluster)
        }
        self.init(
            of: cluster,
            in: withLog(series.store),
            secondary: series.secondary.map(withLog),
            now: host.clocks.wallNow
        )
        hasKey = series.hasKey
    }

    /// Finds a backup by name, or `latest`. A backup that was found damaged is returned if it is
    /// named, so that the user can inspect it.
    ///
    /// - Parameter uid: Distinguishes the cluster from others with its name; nil if the cluster is
    ///   unknown on this machine.
    package func backup(
        _ name: String,
        in contents: Contents,
        of uid: String?
    ) throws(OperatorError) -> Backup {
        let damaged = contents.damaged.first { $0.name == name }
        if let found = contents.backup(name, of: uid) ?? damaged { return found }
        if name == "latest" {
            let timeline = try timeline(for: .init(), in: contents, of: uid).chosen
            if let origin = timeline?.origin { throw noBackup(after: origin) }
        }
        if let problem = contents.problems[name] {
            let isUnreadable = contents.unreadable.contains { $0.name == name }
            throw OperatorError(
                isUnreadable ? .store : .damaged,
                "\(name) cannot be used: \(problem)"
            )
        }
        throw OperatorError(
            .notFound,
            "\(place) has no backup \(name) of \(cluster)\(contents.outageNote)",
            remedy: "list the backups with `\(cliName) backup list \(cluster.argument)`, or "
                + "specify a revision or a time such as 2026-11-22T10:15:00Z or 5m"
        )
    }
}

extension BackupSeries.Contents {
    /// A suffix for a not-found message, if one of two stores could not be listed.
    package var outageNote: String { outage.map { " (\($0))" } ?? "" }
}

/// Runs a store operation, and converts its errors to `OperatorError`.
package func storing<Result>(
    _ body: () throws(StoreError) -> Result
) throws(OperatorError) -> Result {
    do throws(StoreError) {
        return try body()
    } catch {
        throw OperatorError(store: error)
    }
}

extension OperatorError {
    init(store error: StoreError) {
        let code: OperatorError.Code =
            switch error.kind {
            case .notFound: .notFound
            case .damaged: .damaged
            default: .store
            }
        self.init(code, error.description)
        cause = error.kind == .full ? .full : error.cause
    }
}
