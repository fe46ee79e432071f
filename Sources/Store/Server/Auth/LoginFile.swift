import DiskIO
import Logging
import Member

/// Carries a member's `LoginTable` from an orderly stop to the next start. A failure costs only
/// logins, so it is logged and stops nothing.
struct LoginFile: Sendable {
    let path: String
    let disk: any Disk
    let logger: Logger

    func save(_ table: LoginTable) {
        guard !table.logins.isEmpty else { return }
        do throws(DiskError) {
            try disk.replace(path, with: table.bytes(at: WallClock.milliseconds()))
        } catch {
            logger.warning("cannot save the logins", metadata: ["why": "\(error)"])
        }
    }

    /// Also removes the file.
    func load(into member: Member) {
        let bytes: [UInt8]
        do throws(DiskError) {
            guard try disk.status(path) != nil else { return }
            bytes = try disk.read(path, maxSize: LoginTable.maxBytes)
            try disk.remove(path)
        } catch {
            return logger.warning("cannot read the saved logins", metadata: ["why": "\(error)"])
        }
        guard let saved = LoginTable.decode(bytes) else {
            return logger.warning("ignored the saved logins: \(path) is damaged")
        }
        // A clock that was set back must not extend a token's lifetime.
        let age = Int(clamping: (WallClock.milliseconds() - saved.time).magnitude)
        if !member.merge(saved.table, ageMilliseconds: age) {
            logger.info("ignored the saved logins: the cluster or its users have changed")
        }
    }
}
