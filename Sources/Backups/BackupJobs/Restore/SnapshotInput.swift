import Adapters
import Backup
import Controller
import DiskIO

/// A snapshot file that a user supplied, which may be compressed, damaged or no snapshot at all.
struct SnapshotInput {
    /// The path or URL that errors name.
    private let name: String
    private let container: SnapshotContainer

    /// Far less than the reserve of free space, so that no check comes too late.
    private static let checkInterval: Int64 = 16 << 20

    init(_ file: any DiskFile, named name: String) throws(OperatorError) {
        do throws(StoreError) {
            container = try SnapshotContainer(file)
        } catch {
            throw Self.failure(error, name)
        }
        self.name = name
    }

    var isCompressed: Bool { container.isCompressed }

    /// Writes the plain snapshot to `target`, without syncing it.
    ///
    /// - Parameter checkSpace: Called with the bytes written so far, at intervals and at the end,
    ///   because most formats do not state their decompressed size.
    func extract(
        to target: any DiskFile,
        checkSpace: (Int64) throws(DiskError) -> Void
    ) throws(OperatorError) {
        var written: Int64 = 0
        var nextCheck: Int64 = 0
        do throws(StoreError) {
            try container.read { bytes throws(StoreError) in
                do throws(DiskError) {
                    if written >= nextCheck {
                        try checkSpace(written)
                        nextCheck = written + Self.checkInterval
                    }
                    try target.write(bytes, at: written)
                } catch {
                    throw StoreError(error)
                }
                written += Int64(bytes.count)
            }
        } catch {
            throw Self.failure(error, name)
        }
        try onDisk { () throws(DiskError) in try checkSpace(written) }
    }

    static func failure(_ error: StoreError, _ name: String) -> OperatorError {
        let code: OperatorError.Code = error.kind == .damaged ? .damaged : .state
        var failure = OperatorError(code, "cannot use \(name): \(error)")
        if error.kind == .full { failure.lacksSpace = true }
        return failure.caused(by: error.cause)
    }
}
