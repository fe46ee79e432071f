package import DiskIO
package import Planning
import Storage

extension ExitCause {
    /// Classifies an exit by its status and last log lines and, after a SIGBUS, by the database.
    ///
    /// Upstream etcd memory-maps its database and gets SIGBUS when a page cannot be read. Either
    /// the disk failed briefly, which says nothing about the data (safety rule 5, proven loss), or
    /// the file is truncated before that page.
    ///
    /// - Parameter data: The value of `--data-dir`.
    package init(_ status: ExitStatus, log: String, data: String, on disk: any Disk) {
        self.init(status, log: log)
        guard case .failed = self, log.contains("[signal SIGBUS"),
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
}
