package import DiskIO
package import Keyspace
import Storage

extension SnapshotFile {
    /// Writes what a view shows into an empty file as a client's `snapshot save` does, with its
    /// checksum behind it, and makes it durable. Then the file is read again from its first page
    /// on, and must hold what the view does.
    package static func save(
        _ view: any BackendView,
        to file: any DiskFile
    ) throws(SnapshotError) -> (summary: SnapshotSummary, status: SnapshotStatus) {
        let summary = try write(view, to: file)
        let isRight: Bool
        do throws(DiskError) {
            try SnapshotChecksum.append(to: file)
            try file.sync()
            isRight = try SnapshotChecksum(of: file) == .right
        } catch {
            throw .file(.disk(error))
        }
        let rows = try SnapshotView(of: file)
        do throws(BackendError) {
            guard isRight, try StoreHash.run(on: rows) == StoreHash.run(on: view) else {
                throw misread(file)
            }
        } catch {
            throw .backend(error)
        }
        return (summary, try SnapshotStatus(of: file))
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
