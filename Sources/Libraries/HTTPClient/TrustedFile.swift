private import CTLS
import DiskIO

/// Notices a change of the file with the trusted CA certificates. curl keeps the parsed file for a
/// day, and never verifies an open connection again.
struct TrustedFile {
    private let path: String?
    private var status: FileStatus?

    init(of configuration: HTTPConnection.Configuration) {
        let isInMemory = configuration.trustedCertificatesPEM != nil
        let path = isInMemory ? nil : configuration.trustedCertificates ?? Self.systemBundle
        self.path = path
        status = Self.status(of: path)
    }

    /// Whether the file has changed since the last call.
    mutating func hasChanged() -> Bool {
        let before = status
        status = Self.status(of: path)
        return status != before
    }

    /// Nil on macOS, where curl asks the keychain.
    static var systemBundle: String? {
        #if os(Linux)
        if let path = unsafe ctls_system_bundle() { return unsafe String(cString: path) }
        #endif
        return nil
    }

    /// curl reports a file that cannot be read.
    private static func status(of path: String?) -> FileStatus? {
        guard let path else { return nil }
        return try? FileDisk().status(path)
    }
}
