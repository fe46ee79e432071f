import Essentials
import Libc
package import Synchronization

/// The message to print if the program is interrupted; nil for none.
package let lastWord = Mutex<String?>(nil)

let interruptionCode = Atomic(CommandFailure.Code.failed.rawValue)

/// Two removals of one directory would make each other fail halfway.
private let cleanUp = Mutex(())

/// Deletes these files if a signal ends the program: they hold secrets, or are incomplete.
///
/// - Parameter first: Runs before they are deleted.
package func removeWhenInterrupted(_ paths: [String], first: @escaping @Sendable () -> Void = {}) {
    let interruption = Interruption()
    Task {
        await interruption.first()
        first()
        if let word = lastWord.withLock({ $0 }) { Terminal.standardError.write(word + "\n") }
        cleanUp.withLock { _ in
            for path in paths { try? FileManager.default.removeItem(atPath: path) }
            // Skip the exit handlers, because other threads are still running.
            _exit(interruptionCode.load(ordering: .relaxed))
        }
    }
}

/// Runs `body` with a temporary directory, which is deleted on return or interruption. Print only
/// afterwards: a closed pipe ends the program without cleaning up.
///
/// - Parameter whenInterrupted: Stops whatever still uses the directory.
package func withTemporaryDirectory<Result>(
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
    defer { cleanUp.withLock { _ in try? FileManager.default.removeItem(atPath: folder) } }
    return try await body(folder)
}
