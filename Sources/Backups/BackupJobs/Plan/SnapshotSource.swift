import Adapters
package import Backup
import Controller
import DiskIO

/// A snapshot that is in no backup store.
package enum SnapshotSource {
    case file(String)
    /// A member's data directory.
    case data(String)
    case web(WebFile)

    var name: String {
        switch self {
        case .file(let path), .data(let path): path
        case .web(let file): file.place
        }
    }

    /// A snapshot file, a member's directory or its data directory.
    init(path: String, on disk: any Disk) throws(OperatorError) {
        func isDirectory(_ path: String) throws(OperatorError) -> Bool {
            try onDisk { () throws(DiskError) in try disk.status(path)?.isDirectory == true }
        }
        guard try isDirectory(path) else {
            self = .file(path)
            return
        }
        do throws(DiskError) {
            _ = try disk.list(path)
        } catch {
            let remedy = error.kind == .permissionDenied ? "run this as a user who can read it" : ""
            throw OperatorError(.state, error.description, remedy: remedy)
        }
        let data = try isDirectory(path + "/data") ? path + "/data" : path
        // Any other directory would be copied in full before it is found to be unusable.
        guard try isDirectory(data + "/member/wal") else {
            throw OperatorError(
                .state,
                "not a member data directory, because it has no member/wal",
                at: data,
                remedy: try isDirectory(data + "/member")
                    ? "copy the WAL there if etcd had a --wal-dir, or if it is lost, name the file "
                        + "member/snap/db"
                    : "name the directory that contains `member`, or one snapshot or backup file"
            )
        }
        self = .data(data)
    }
}
