package import DiskIO
package import Keyspace
package import Member
import Raft
package import Storage

// Maps lower-level errors to exit codes and remedies.
extension Fatal {
    package static func disk(_ error: DiskError) -> Fatal {
        switch error.kind {
        case .noSpace: Fatal(.noSpace, "\(error)", remedy: "free up disk space and restart")
        case .locked:
            Fatal(
                .locked,
                "\(error)",
                remedy: "stop the other member that uses this data directory"
            )
        case .ioFailure:
            Fatal(.diskFailure, "\(error)", remedy: "check the disk (`dmesg`), then restart")
        case .permissionDenied, .notFound, .alreadyExists, .tooLarge, .other, .crashed:
            Fatal(
                .dataDirectory,
                "\(error)",
                remedy: error.isReadOnly
                    ? "check the disk (`dmesg`) and how it is mounted"
                    : "make the data directory readable and writable"
            )
        }
    }

    package static func log(_ error: WALError) -> Fatal {
        switch error {
        case .disk(let cause):
            switch disk(cause).code {
            case .dataDirectory:
                Fatal(.diskFailure, "\(error)", remedy: "check the disk (`dmesg`), then restart")
            default: disk(cause)
            }
        case .corrupt, .noMarker, .absent:
            Fatal(.corruption, "\(error)", remedy: "replace this member")
        case .exists:
            Fatal(
                .foreignData,
                "\(error)",
                remedy: "check that --data-dir is this member's data directory"
            )
        case .poisoned, .stopped:
            Fatal(.diskFailure, "\(error)", remedy: "check the disk (`dmesg`), then restart")
        }
    }

    static func invalidFlags(_ what: String, _ remedy: String) -> Fatal {
        Fatal(.configuration, what, remedy: remedy)
    }

    static func lostEntries(upTo index: LogIndex) -> Fatal {
        Fatal(
            .corruption,
            """
            this member acknowledged entry \(index), but its WAL ends before it: the data \
            directory is a stale copy, or the disk lost synced writes
            """,
            remedy: "replace this member"
        )
    }

    package static func backend(_ error: BackendError) -> Fatal {
        switch error.kind {
        case .noSpace, .mapFull:
            Fatal(.noSpace, "\(error)", remedy: "free up disk space and restart")
        case .noAddressSpace:
            Fatal(.failure, "\(error)", remedy: "remove the limit (`ulimit -v`, `LimitAS=`)")
        case .corrupted, .badKey: Fatal(.corruption, "\(error)", remedy: "replace this member")
        case .otherFormat:
            Fatal(
                .foreignData,
                "\(error)",
                remedy: "keep the data, and use the program that wrote it; this one needs LMDB 0.9"
            )
        case .permissionDenied, .notFound:
            Fatal(.dataDirectory, "\(error)", remedy: "make the data directory writable")
        case .ioFailure, .closed, .other:
            Fatal(.diskFailure, "\(error)", remedy: "check the disk (`dmesg`), then restart")
        }
    }

    package static func keyspace(_ error: KeyspaceError) -> Fatal {
        switch error {
        case .backend(let cause): backend(cause)
        case .corrupt: Fatal(.corruption, "\(error)", remedy: "replace this member")
        }
    }

    package static func start(_ error: StartError) -> Fatal {
        switch error {
        case .log(let cause): log(cause)
        case .disk(let cause): disk(cause)
        case .backend(let cause): backend(cause)
        case .keyspace(let cause): keyspace(cause)
        case .noLog: Fatal(.configuration, "\(error)", remedy: "set --initial-cluster")
        case .otherMember:
            Fatal(
                .foreignData,
                "\(error)",
                remedy: "check that --data-dir is this member's data directory"
            )
        case .badMetadata, .logMissing, .logTooShort, .logTooNew, .badRecord:
            Fatal(.corruption, "\(error)", remedy: "replace this member")
        case .versionTooLow:
            Fatal(
                .configuration,
                "\(error)",
                remedy:
                    "raise --compatibility, or first downgrade the cluster with `etcdctl downgrade`"
            )
        case .raft: Fatal(.configuration, "\(error)", remedy: "check the flags")
        case .nothingToForce:
            Fatal(.configuration, "\(error)", remedy: "start without --force-new-cluster")
        case .removed:
            Fatal(
                .removed,
                "\(error)",
                remedy: "use --force-new-cluster on another member's data directory"
            )
        case .addressTaken:
            Fatal(
                .configuration,
                "\(error)",
                remedy: "set --initial-advertise-peer-urls to URLs that no other member uses"
            )
        }
    }
}

/// Converts a file system error into a `Fatal`.
func onDisk<Value>(_ body: () throws(DiskError) -> Value) throws(Fatal) -> Value {
    do {
        return try body()
    } catch {
        throw .disk(error)
    }
}
