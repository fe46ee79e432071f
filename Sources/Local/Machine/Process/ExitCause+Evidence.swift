package import DiskIO
package import Planning
import Storage

extension ExitCause {
    /// The cause by the status and the last words, and by the files where these leave it open.
    ///
    /// A real etcd maps its database into memory and gets SIGBUS for a page that cannot be had. The
    /// disk may have failed for a moment, which says nothing about the data (safety rule 5); or the
    /// file ends before that page.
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
