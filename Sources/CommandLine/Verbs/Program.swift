package import ArgumentParser
import Controller
import Libc
import NIOCore
import Synchronization

/// A command whose standard output is only a log, so that losing it is no failure.
package protocol ServiceCommand: ParsableCommand {}

/// Runs a command tree in place of ArgumentParser's `main`, which has other exit codes.
package struct Program {
    let root: any ParsableCommand.Type
    let kind: BackendKind

    package init(_ root: any ParsableCommand.Type, _ kind: BackendKind) {
        self.root = root
        self.kind = kind
    }

    package func main() async {
        // If the parent ignored SIGCHLD, this process could not wait for its children.
        _ = signal(SIGCHLD, SIG_DFL)
        // By default NIO starts a thread for each core, and these programs mostly wait.
        NIOSingletons.groupLoopCountSuggestion = min(System.coreCount, 2)
        do {
            var words = CommandLine.arguments.dropFirst()
            if words.first == StatusLine.forcingWord {
                words.removeFirst()
                StatusLine.isForced.store(true, ordering: .relaxed)
            }
            var command = try Invocation(root: root, kind: kind).parse(Array(words))
            // `exec` passes its command's bytes on.
            if type(of: command)._commandName != "exec" { try checkArgumentsAreText() }
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
            // Fail on a write error, because truncated output would look complete.
            let failure = Terminal.failure.load(ordering: .relaxed)
            if failure != 0, !(command is any ServiceCommand) {
                let why = systemMessage(failure)
                throw CommandFailure(.failed, "cannot write to standard output: \(why)")
            }
        } catch {
            leave(with: error)
        }
    }

    /// Prints the error and exits. Help goes to standard output, everything else to standard error.
    private func leave(with error: any Error) -> Never {
        switch error {
        case let failure as CommandFailure: leave(with: failure)
        case let failure as OperatorError: leave(with: CommandFailure(failure))
        case let failure as ReportedFailure: Libc.exit(failure.code.rawValue)
        default: break
        }
        let message = root.fullMessage(for: error)
        switch root.exitCode(for: error) {
        case .success:
            print(message)
            Libc.exit(Terminal.failure.load(ordering: .relaxed) == 0 ? 0 : 1)
        case .validationFailure:
            Terminal.standardError.write(message + "\n")
            Libc.exit(CommandFailure.Code.usage.rawValue)
        default:
            if !message.isEmpty { Terminal.standardError.write(message + "\n") }
            Libc.exit(CommandFailure.Code.failed.rawValue)
        }
    }

    private func leave(with failure: CommandFailure) -> Never {
        let label = Terminal.standardError.paint("error:", .red)
        var lines: String = "\(label) \(failure)\n"
        // Shared code suggests `etcd-operator` commands; rewrite them for the plugin.
        let isInWorkPod = environment("WRITER_PLACE") != nil
        if kind == .kubectl || isInWorkPod {
            lines.replace("`etcd-operator ", with: "`kubectl etcd-operator ")
        }
        Terminal.standardError.write(lines)
        Libc.exit(failure.code.rawValue)
    }
}
