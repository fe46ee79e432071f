package import Controller

/// Rejects a secret file that users other than its owner can access (safety rule 38, private
/// secrets).
package func checkSecret(_ path: String) throws(OperatorError) {
    guard let mode = permissions(of: path), mode & 0o077 != 0 else { return }
    throw OperatorError(
        .refused,
        "the secret file is accessible to users other than its owner",
        at: path,
        remedy: "run `chmod 600 \(path)`"
    )
}
