import Adapters
import Backup
import Controller
import DiskIO

/// The SHA-256 at the end of an etcd snapshot file, which covers everything before it.
enum SnapshotTrailer {
    private static let bytes: Int64 = 32
    /// Every database page size is a multiple of this.
    private static let pageUnit: Int64 = 512

    /// Whether the file ends with the checksum; false for a copied database, which has none.
    ///
    /// - Parameters:
    ///   - name: The file's origin, for errors. Default: its path.
    ///   - isRight: The content has been verified already, and is not read again.
    static func isThere(
        in file: any DiskFile,
        named name: String? = nil,
        isRight: Bool = false
    ) throws(OperatorError) -> Bool {
        do throws(DiskError) {
            let size = try file.size()
            if size > 0, size % pageUnit == 0 { return false }
            guard size > bytes, size % pageUnit == bytes,
                try isRight
                    ? true
                    : file.read(at: size - bytes, count: Int(bytes))
                        .elementsEqual(file.sha256(ofFirst: size - bytes))
            else {
                throw DiskError(
                    .other,
                    "use",
                    name ?? file.path,
                    reason: "the snapshot file is truncated or damaged"
                )
            }
            return true
        } catch {
            if error.isAccessDenied { throw OperatorError(state: error) }
            throw OperatorError(.damaged, error.description)
        }
    }

    /// Appends the checksum to a copied database, replacing any that an earlier attempt left.
    static func renew(in file: any DiskFile) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            let size = try file.size()
            try file.truncate(to: size - size % pageUnit)
        }
        try add(to: file)
    }

    static func add(to file: any DiskFile) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            let size = try file.size()
            try file.write(try file.sha256(ofFirst: size), at: size)
            try file.sync()
        }
    }
}
