import Adapters
import ClusterAPI
package import Controller
import DiskIO
import Encoding
import Libc

/// Reads a small file that only its owner may have access to.
package func readSecret(_ path: String) throws(OperatorError) -> String {
    try checkSecret(path)
    return try FileDisk().readText(path, maxSize: 64 << 10)
}

extension Disk {
    func readText(_ path: String, maxSize: Int) throws(OperatorError) -> String {
        let bytes = try onDisk { () throws(DiskError) in try read(path, maxSize: maxSize) }
        do throws(TextEncodingError) {
            return try decodedText(bytes)
        } catch {
            let remedy = TextEncodingError.remedy
            throw OperatorError(.refused, error.description, at: path, remedy: remedy)
        }
    }
}

/// Rejects a secret file that this process is about to read, if it is not private or was left to
/// root. Wider permissions cannot mend that, because they are rejected too.
package func checkSecret(_ path: String) throws(OperatorError) {
    try checkPrivate(path)
    guard owner(of: path) == 0 else { return }
    let descriptor = unsafe open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
    if descriptor >= 0 { close(descriptor) }
    guard descriptor < 0, errno == EACCES else { return }
    throw OperatorError(
        .state,
        "cannot read the secret file, which belongs to root",
        at: path,
        remedy: "to give the operator access, run "
            + "`sudo chown \(effectiveUser()) \(path.shellQuoted)`"
    ).caused(by: .fileAccess)
}

/// Rejects a secret file that users other than its owner can access (safety rule 38, private
/// secrets).
package func checkPrivate(_ path: String) throws(OperatorError) {
    guard let mode = permissions(of: path), !isPrivate(mode: mode, at: realPath(path) ?? path)
    else { return }
    throw OperatorError(
        .refused,
        "the secret file is accessible to users other than its owner",
        at: path,
        remedy: "run `chmod 600 \(path)`"
    )
}

/// systemd grants a service its credentials through an ACL, whose mask shows as the group's bits.
package func isPrivate(mode: UInt32, at path: String) -> Bool {
    mode & (path.hasPrefix("/run/credentials/") ? 0o037 : 0o077) == 0
}
