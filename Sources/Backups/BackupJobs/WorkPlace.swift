import Backup
import Controller
import DiskIO
import Machine
import StateFiles

/// A folder in which one process works at a time, and others see how far it is:
///
///     lock        held by whoever is at work
///     progress    what is being done, as one line
package struct WorkPlace: Sendable {
    let path: String
    let disk: any Disk

    /// Keeps everybody else out until the lock is released, or this process ends. Nil while
    /// another is at work.
    func enter() throws(DiskError) -> (any DiskLock)? {
        var tries = 0
        while true {
            tries += 1
            do throws(DiskError) {
                try disk.createDirectory(path)
                return try disk.lock(path + "/lock")
            } catch {
                guard error.kind == .locked else { throw error }
            }
            // Whoever only looks whether it is held holds it for a moment.
            if tries == 10 { return nil }
            host.block(.milliseconds(20))
        }
    }

    /// The same, for whoever cannot go on without it.
    func hold(_ others: @autoclosure () -> String) throws(OperatorError) -> any DiskLock {
        if let lock = try onDisk({ () throws(DiskError) in try enter() }) { return lock }
        throw OperatorError(.locked, others(), at: path, remedy: "wait for it to finish")
    }

    /// What is being done; nil when nobody does anything.
    package func underWay() -> String? {
        do throws(DiskError) {
            if try disk.status(path) != nil { try disk.lock(path + "/lock").release() }
            return nil
        } catch {
            guard error.kind == .locked else { return nil }
            let bytes = try? disk.read(path + "/progress", maxSize: 4096)
            return bytes.map { String(decoding: $0, as: UTF8.self) } ?? "starting"
        }
    }

    func tell(_ progress: String) {
        // It is only shown, and a sync would stall the work behind its own large writes.
        try? disk.replace(path + "/progress", with: Array(progress.utf8), isDurable: false)
    }
}
