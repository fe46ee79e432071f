import Adapters
import ClusterAPI
import DiskIO
import Libc
import ProcessesAndFiles
import Verbs

/// What `restore --from-file` names: a pipe, a snapshot file or a member's directory.
enum RestoreInput {
    /// The descriptor behind `-`, `/dev/stdin` or a shell's `<(...)`, which only this process has.
    static func descriptor(named path: String) -> Int32? {
        if path == "-" || path == "/dev/stdin" { return 0 }
        guard let prefix = ["/dev/fd/", "/proc/self/fd/"].first(where: { path.hasPrefix($0) })
        else { return nil }
        return Int32(String(path.dropFirst(prefix.count)))
    }

    /// Nil for a directory.
    static func openSnapshot(_ path: String) throws -> (any DiskFile)? {
        let file: (any DiskFile)?
        do throws(DiskError) {
            file = try Sudo.asRoot { () throws(DiskError) in
                let isDirectory = try FileDisk().status(path)?.isDirectory == true
                return isDirectory ? nil : try FileDisk().open(path, .read)
            }
        } catch {
            throw CommandFailure(.notFound, "cannot open \(path): \(error.reason)")
        }
        if file == nil, Sudo.isActive { try checkReadable(directory: path) }
        return file
    }

    private static func checkReadable(directory path: String) throws {
        let folders = ["", "/data", "/member", "/data/member"].map { path + $0 }
        guard folders.contains(where: { unsafe access($0, R_OK | X_OK) != 0 && errno == EACCES })
        else { return }
        let copy = "/var/tmp/etcd-data-\(wallNow().seconds)"
        throw CommandFailure(
            .unsafe,
            "the operator's user cannot read \(path)",
            remedy: "run `sudo cp -rL \(path.shellQuoted) \(copy) && sudo chown -R \(geteuid()) "
                + "\(copy)`, and restore from that copy"
        )
    }
}
