import Essentials
import Libc
package import Synchronization

/// What a program that is interrupted in the middle of something has to say; nil: nothing.
package let lastWord = Mutex<String?>(nil)

/// From here on a signal that ends the program removes these files before: they hold secrets, or
/// half of something that would look like all.
///
/// - Parameter first: What is ended before that.
package func removeWhenInterrupted(_ paths: [String], first: @escaping @Sendable () -> Void = {}) {
    let interruption = Interruption()
    Task {
        await interruption.first()
        first()
        if let word = lastWord.withLock({ $0 }) { Terminal.standardError.write(word + "\n") }
        for path in paths { try? FileManager.default.removeItem(atPath: path) }
        // Without what is done at the end: other threads are still at work.
        _exit(CommandFailure.Code.failed.rawValue)
    }
}

/// Runs with a folder for files that nobody needs afterwards. It is gone when this returns: whoever
/// prints may be ended by a reader that has seen enough.
///
/// - Parameter whenInterrupted: Ends what still uses them.
package func withFolder<Result>(
    _ body: (String) async throws -> Result,
    whenInterrupted: @escaping @Sendable () -> Void = {}
) async throws -> Result {
    let folder = FileManager.default.temporaryDirectory.path + "/etcd-operator-\(UUID().uuidString)"
    try FileManager.default.createDirectory(
        atPath: folder,
        withIntermediateDirectories: false,
        attributes: [.posixPermissions: 0o700]
    )
    removeWhenInterrupted([folder], first: whenInterrupted)
    defer { try? FileManager.default.removeItem(atPath: folder) }
    return try await body(folder)
}
