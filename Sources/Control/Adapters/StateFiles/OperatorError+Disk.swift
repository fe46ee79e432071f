import ClusterAPI
package import Controller
package import DiskIO
import Libc

extension OperatorError {
    /// Converts a disk error on a state file or directory, and adds a remedy.
    ///
    /// - Parameter root: The state directory, if this user may be unable to look into it.
    package init(state error: DiskError, root: String? = nil) {
        let remedy =
            switch error.kind {
            case _ where error.isReadOnly: "check the disk (`dmesg`) and how it is mounted"
            // A Pod has no sudo.
            case .permissionDenied where error.errno == 0 || RuntimeKind.current == .kubernetes:
                RuntimeKind.current.grantAccess
            case .permissionDenied: accessAdvice().remedy(for: error.path, inState: root)
            case .noSpace: RuntimeKind.current.freeSpace
            case .ioFailure: "check the disk"
            default: ""
            }
        // The path comes first here, but an operation such as `restore in` expects it last.
        let needsObject = [" in", " into", " to"].contains(where: error.operation.hasSuffix)
        self.init(
            .state,
            "cannot \(error.operation)\(needsObject ? " it" : ""): \(error.reason)",
            at: error.path,
            remedy: remedy
        )
        if error.kind == .noSpace { lacksSpace = true }
        if error.isAccessDenied, error.errno != 0 { cause = .fileAccess }
    }
}

extension DiskError {
    /// The file's owner or mode keeps this user out. A read-only file system does not count.
    package var isAccessDenied: Bool { kind == .permissionDenied && !isReadOnly }
}

private func accessAdvice() -> AccessAdvice {
    AccessAdvice(
        user: effectiveUser(),
        passwd: (try? FileDisk().read("/etc/passwd", maxSize: 1 << 24)) ?? [],
        owner: { owner(of: $0) },
        isLink: { (try? FileDisk().target(of: $0)) != nil }
    )
}

/// Runs an operation on the operator's state files, converting `DiskError` to `OperatorError`.
package func onDisk<Result>(
    _ body: () throws(DiskError) -> Result
) throws(OperatorError) -> Result {
    do throws(DiskError) {
        return try body()
    } catch {
        throw OperatorError(state: error)
    }
}
