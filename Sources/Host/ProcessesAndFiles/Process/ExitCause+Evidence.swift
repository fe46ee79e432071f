import Adapters
package import ClusterModel
import Controller
package import DiskIO
import Storage

extension ExitCause {
    /// Classifies an exit by its status and last log lines and, after a crash, by the files.
    ///
    /// Upstream etcd memory-maps its database and gets SIGBUS when a page cannot be read. Either
    /// the disk failed briefly, which says nothing about the data (safety rule 5, proven loss), or
    /// the file is truncated before that page.
    ///
    /// - Parameter data: The value of `--data-dir`.
    package init(_ status: ExitStatus, log: String, data: String, on disk: any Disk) {
        self.init(status, log: log)
        switch self {
        case .failed, .diskFailure, .corruption:
            // etcd reports some files that it may not open as missing.
            if log.contains("denied"), let denial = Self.denial(in: data, on: disk) {
                self = .diskFailure(OperatorError(state: denial).description)
            }
        default: break
        }
        guard case .failed = self else { return }
        // etcd 3.7 dereferences nil if the WAL lacks its first records.
        if log.contains("[signal SIGSEGV"), log.contains("/etcdserver.bootstrap("),
            let segment = Self.blankSegment(in: data + "/member/wal", on: disk)
        {
            self = .corruption("\(segment) has lost its first record")
            return
        }
        guard log.contains("[signal SIGBUS"),
            let file = try? disk.open(data + "/member/snap/db", .read)
        else { return }
        defer { file.close() }
        do throws(BoltError) {
            _ = try BoltReader(file)
        } catch {
            guard case .damaged(let path, _, .truncated) = error else { return }
            self = .corruption("\(path) is truncated")
        }
    }

    /// The error for the first file at or below `path` that this user may not write.
    private static func denial(in path: String, on disk: any Disk) -> DiskError? {
        do throws(DiskError) {
            guard let status = try disk.status(path) else { return nil }
            guard status.isDirectory else {
                try disk.open(path, .write).close()
                return nil
            }
            for name in try disk.list(path) {
                if let found = denial(in: "\(path)/\(name)", on: disk) { return found }
            }
            return nil
        } catch {
            return error.isAccessDenied ? error : nil
        }
    }

    /// The newest WAL segment, if it is empty or begins with zeros. etcd gives a segment its name
    /// only after it has synced the first records.
    private static func blankSegment(in directory: String, on disk: any Disk) -> String? {
        guard let name = (try? disk.list(directory))?.filter({ $0.hasSuffix(".wal") }).max(),
            let file = try? disk.open("\(directory)/\(name)", .read)
        else { return nil }
        defer { file.close() }
        guard let start = try? file.read(at: 0, count: 8) else { return nil }
        return start.allSatisfy { $0 == 0 } ? "\(directory)/\(name)" : nil
    }
}
