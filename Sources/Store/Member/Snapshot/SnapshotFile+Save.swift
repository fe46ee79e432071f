import Checksum
package import DiskIO
package import Keyspace
import Storage

extension SnapshotFile {
    /// Writes what a view shows into an empty file as a client's `snapshot save` does, with its
    /// checksum behind it, and makes it durable. Then the file is read again from its first page
    /// on, and must hold what the view showed.
    package static func save(
        _ view: any BackendView,
        to file: any DiskFile
    ) throws(SnapshotError) -> (summary: SnapshotSummary, status: SnapshotStatus) {
        var checksum = CRC32C()
        let summary = try write(view, to: file) { checksum.update($0) }
        let isRight: Bool
        do throws(DiskError) {
            try SnapshotChecksum.append(to: file)
            try file.sync()
            isRight = try SnapshotChecksum(of: file) == .right
        } catch {
            throw .file(.disk(error))
        }
        let status = try SnapshotStatus(of: file)
        guard isRight, status.hash == checksum.value else { throw .backend(misread(file)) }
        return (summary, status)
    }

    /// What was written is not what is there.
    static func misread(_ file: any DiskFile) -> BackendError {
        BackendError(
            kind: .ioFailure,
            operation: "verify",
            path: file.path,
            detail: "data read back differs from the data written"
        )
    }
}
