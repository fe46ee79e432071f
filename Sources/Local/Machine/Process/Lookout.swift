import ClusterAPI
import Controller
import DiskIO
import Dispatch
import Planning
import Synchronization
import SystemClock

/// Looks at the processes of the machine, for whoever must not wait for a file system that hangs,
/// or for a process that waits for one.
///
/// A thread of its own does that. When something gives it no answer another begins anew, for which
/// nothing is known of that process, or of that disk, until the first has its answer.
final class Lookout: Sendable {
    private let table: ProcessTable
    private let identity: @Sendable (String) -> FileIdentity?
    private let names: @Sendable (String) -> [String]?
    private let command: @Sendable (Int32) -> [UInt8]?
    /// What gives no answer. Disks, each as what members on it have in common: the folder that
    /// their links lead to, the folder of all members, or the directory of one. Processes, by
    /// `/proc/ID`: only the lock on its data tells of such a member.
    private let hanging = Mutex<Set<String>>([])

    /// For one path.
    private static let patience = Duration.seconds(2)
    /// For everything, where it is no path that hangs.
    private static let limit = Duration.seconds(30)

    /// - Parameters:
    ///   - identity: Finds what a path leads to; nil where that cannot be told.
    ///   - names: Lists a folder; nil where that cannot be done.
    ///   - command: Reads a process's command line.
    init(
        _ table: ProcessTable,
        identity: @escaping @Sendable (String) -> FileIdentity?,
        names: @escaping @Sendable (String) -> [String]?,
        command: @escaping @Sendable (Int32) -> [UInt8]?
    ) {
        self.command = command
        self.table = table
        self.identity = identity
        self.names = names
    }

    /// What one thread is at.
    private final class Look: Sendable {
        let question = Mutex<(disk: String, since: Duration, isGivenUp: Bool)?>(nil)
        let users = Mutex<Result<[String: [ProcessFacts]], OperatorError>?>(nil)
        let end = DispatchSemaphore(value: 0)
    }

    /// The processes that use a data directory below the state directory, by that directory.
    func users() throws(OperatorError) -> [String: [ProcessFacts]] {
        let begun = monotonicNow()
        while monotonicNow() - begun < Lookout.limit {
            let look = begin()
            while look.end.wait(timeout: .now() + .milliseconds(200)) == .timedOut {
                if givesUp(look) || monotonicNow() - begun >= Lookout.limit { break }
            }
            if let users = look.users.withLock(\.self) { return try users.get() }
        }
        throw OperatorError(
            .process,
            "the process scan timed out",
            remedy: "check for a hung disk (state D in `ps`)"
        )
    }

    /// Takes note of a disk that hangs; false while none does.
    private func givesUp(_ look: Look) -> Bool {
        look.question.withLock { question in
            guard let at = question, monotonicNow() - at.since >= Lookout.patience else {
                return false
            }
            question?.isGivenUp = true
            hanging.withLock { _ = $0.insert(at.disk) }
            return true
        }
    }

    private func begin() -> Look {
        let look = Look()
        let skipped = hanging.withLock(\.self)
        DispatchQueue(label: "processes").async { [self] in
            var disks: [String: String] = [:]
            func ask<Answer>(_ path: String, _ answer: (String) -> Answer?) -> Answer? {
                let place = table.place(of: path)
                if skipped.contains(place.folder) { return nil }
                var disk = place.folder
                if let member = place.member {
                    // To follow its link is a question to the disk that the link is on.
                    disk =
                        disks[member]
                        ?? watched(look, place.folder) { linkTarget(member)?.parent.parent }
                        ?? member
                    disks[member] = disk
                }
                if skipped.contains(disk) { return nil }
                return watched(look, disk) { answer(path) }
            }
            let questions = ProcessTable.Questions(
                identity: { ask($0, self.identity) },
                names: { ask($0, self.names) },
                command: { process in
                    let place = "/proc/\(process)"
                    if skipped.contains(place) { return nil }
                    return self.watched(look, place) { self.command(process) }
                }
            )
            let users = Result { () throws(OperatorError) in try table.users(questions) }
            look.users.withLock { $0 = users }
            look.end.signal()
        }
        return look
    }

    /// Asks a disk something while others see for how long. One that was given up hangs no more
    /// when the answer comes.
    private func watched<Answer>(
        _ look: Look,
        _ disk: String,
        _ answer: () -> Answer?
    ) -> Answer? {
        look.question.withLock { $0 = (disk, monotonicNow(), false) }
        defer {
            look.question.withLock { question in
                if question?.isGivenUp == true { hanging.withLock { _ = $0.remove(disk) } }
                question = nil
            }
        }
        return answer()
    }
}
