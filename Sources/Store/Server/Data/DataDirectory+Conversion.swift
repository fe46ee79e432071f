import DiskIO
import Keyspace
import LMDBStore
import Logging
import Member
import Storage

extension DataDirectory {
    /// Converts the data directory if etcd wrote it, or completes an interrupted conversion. Must
    /// precede `init(claiming:)`.
    static func convert(_ settings: Settings, on disk: any Disk, logger: Logger) throws(Fatal) {
        let path = settings.dataDirectory
        try refuseRetired(path, disk)
        var dedicated = settings.walDirectory
        do throws(DiskError) {
            if let wal = dedicated, try disk.isSame(wal, path + "/member/wal"),
                try disk.target(of: path + "/member/wal") == nil
            {
                // Another path to the usual directory, which the conversion replaces.
                dedicated = nil
            }
        } catch {
            throw .disk(error)
        }
        let mapSize = Quota.mapSize(configured: settings.quotaBackendBytes)
        let conversion = Conversion(dataDirectory: path, walDirectory: dedicated, on: disk) {
            directory throws(BackendError) in
            try LMDBBackend(directory: directory, mapSize: mapSize)
        }
        var paths: Logger.Metadata = ["data-dir": "\(path)", "original": "\(conversion.original)"]
        if dedicated != nil { paths["original-wal"] = "\(path)/member/wal.etcd" }
        let isConverted: Bool
        do throws(ConversionError) {
            isConverted = try conversion.run(
                maxLearners: settings.maxLearners,
                version: settings.announced.client,
                willCopy: { plan in announce(plan, paths, logger) }
            )
        } catch {
            throw .conversion(error)
        }
        guard isConverted else { return }
        logger.warning("converted etcd's data directory and kept the original", metadata: paths)
    }

    /// Converts a copy of etcd's data directory, so that its WAL can be replayed.
    static func convertCopy(_ path: String, on disk: any Disk) throws(Fatal) {
        let size = try onDisk { () throws(DiskError) in
            try disk.status(path + "/member/snap/db")?.size ?? 0
        }
        let mapSize = max(Quota.mapSize(configured: 0), Int(clamping: size) * 4)
        var conversion = Conversion(dataDirectory: path, walDirectory: nil, on: disk) {
            directory throws(BackendError) in
            try LMDBBackend(directory: directory, mapSize: mapSize)
        }
        conversion.isForSalvage = true
        do throws(ConversionError) {
            // No limit of learners can refuse a change that etcd has accepted.
            _ = try conversion.run(maxLearners: .max, version: AnnouncedVersion.newest) { _ in }
        } catch {
            throw .salvage(error)
        }
    }

    private static func announce(_ plan: Conversion.Plan, _ paths: Logger.Metadata, _ log: Logger) {
        var metadata = paths
        metadata["database-bytes"] = "\(plan.databaseBytes)"
        log.info("converting etcd's data directory", metadata: metadata)
        if plan.membership.clusterVersion?.minor == 4, plan.membership.members.count > 1 {
            log.warning(
                "etcd 3.4 cannot be a peer; convert the other members or upgrade them to 3.5"
            )
        }
    }
}

extension Fatal {
    fileprivate static func conversion(_ error: ConversionError) -> Fatal {
        let cause = reason(for: error)
        let what = "cannot convert etcd's data directory: \(cause.what)"
        return Fatal(cause.code, what, remedy: cause.remedy)
    }

    /// The remedies of a conversion assume a cluster that still runs.
    fileprivate static func salvage(_ error: ConversionError) -> Fatal {
        let cause = reason(for: error)
        let useEtcd =
            "start that version of etcd on a copy with --force-new-cluster, and use `etcdctl "
            + "snapshot save`"
        let remedy: String =
            switch error {
            case .v2Data: "to keep only the v3 keys, \(useEtcd)"
            case .start(.versionTooLow): "use a later etcd-operator, or \(useEtcd)"
            case .noLog: "copy the WAL there, if etcd had a --wal-dir"
            case .tooLittleSpace, .originalExists, .start(.disk): cause.remedy
            case .snapshot: "use another member's directory, or a backup"
            default:
                "use another member's directory, or only member/snap/db, which may lack the last "
                    + "writes"
            }
        let code: ExitCode = cause.code == .configuration ? .foreignData : cause.code
        return Fatal(code, "cannot read etcd's data directory: \(cause.what)", remedy: remedy)
    }

    private static func reason(for error: ConversionError) -> Fatal {
        switch error {
        case .start(let cause), .snapshot(.store(let cause)):
            return .start(cause)
        case .snapshot(.backend(let cause)):
            return .backend(cause)
        case .snapshot(.file(.disk(let cause))):
            return .disk(cause)
        case .snapshot(let cause):
            return Fatal(.corruption, "\(cause)", remedy: "replace this member")
        case .badSnapFile(let path, let reason):
            return Fatal(
                .corruption,
                "cannot use \(path): \(reason)",
                remedy: "replace this member"
            )
        case .noLog(let directory):
            return Fatal(
                .foreignData,
                "it has a database, but there is no WAL in \(directory)",
                remedy: "pass etcd's --wal-dir, or empty the data directory if etcd never started"
            )
        case .v2Data(let path):
            return Fatal(
                .foreignData,
                "\(path) holds data of the v2 API, which etcd-member does not implement",
                remedy:
                    """
                    with etcd, migrate or delete the v2 keys and users, then restart it once with \
                    --snapshot-count=1 to drop them from the WAL
                    """
            )
        case .bothEngines(let directory):
            return Fatal(
                .foreignData,
                "\(directory) has both etcd's snap/db and etcd-member's store",
                remedy: "both programs ran on it; replace this member"
            )
        case .originalExists(let path):
            return Fatal(
                .foreignData,
                "\(path) exists from an earlier conversion",
                remedy: "move it out of the data directory"
            )
        case .tooLittleSpace(let needed, let free):
            return Fatal(
                .noSpace,
                "it needs \(needed >> 20) MiB of free space, and there are \(free >> 20) MiB",
                remedy: "free up disk space, or defragment the database with etcd first"
            )
        }
    }
}
