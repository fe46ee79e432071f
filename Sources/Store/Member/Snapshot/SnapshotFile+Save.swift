package import DiskIO
import Encoding
package import Keyspace
import Storage

extension SnapshotFile {
    /// Writes the view and its checksum to an empty file, as `snapshot save` does, and syncs it.
    /// Then reads the file back and verifies it against the view.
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

    static func misread(_ file: any DiskFile) -> BackendError {
        BackendError(
            kind: .ioFailure,
            operation: "verify",
            path: file.path,
            detail: "data read back differs from the data written"
        )
    }
}
