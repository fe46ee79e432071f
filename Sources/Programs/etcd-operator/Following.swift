import ArgumentParser
import Machine
import Verbs

/// Whether a command goes on.
struct WatchOptions: ParsableArguments {
    @Flag(name: .shortAndLong, help: "Keep running and print updates until interrupted.")
    var watch = false
}

/// Looks at once and after every change of the directories that `watch` is told of, until the
/// program is interrupted or `look` returns false. The interruption is the way in which it should
/// end, so it is no failure.
///
/// - Parameter deadline: It looks then as well; nil: there is no such time.
func untilInterrupted(
    _ watch: StateWatch,
    deadline: ContinuousClock.Instant? = nil,
    _ look: () async throws -> Bool
) async throws {
    let interruption = Interruption()
    try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask {
            await interruption.first()
            watch.end()
        }
        defer { group.cancelAll() }
        while !watch.hasEnded, try await look() {
            await watch.wait(atMost: deadline.map { $0 - .now })
        }
    }
}

/// Says once that no operator runs, and again when that changes: what is shown looks current.
struct PresenceNote {
    private var last: OperatorPresence.State?
    private var warnings: [String] = []

    mutating func tell(_ directory: StateDirectory) {
        tell(OperatorPresence(directory), directory)
    }

    mutating func tell(_ presence: OperatorPresence, _ directory: StateDirectory) {
        let current = presence.warnings
        let new = current.filter { !warnings.contains($0) }
        Terminal.standardError.write(new.joined())
        warnings = current
        defer { last = presence.state }
        guard presence.state != last else { return }
        if presence.state != .working {
            Terminal.standardError.write(presence.note(directory))
        } else if last != nil {
            Terminal.standardError.write("An operator is running again.\n")
        }
    }
}
