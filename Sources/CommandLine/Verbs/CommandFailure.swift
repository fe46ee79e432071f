import ArgumentParser
package import ClusterAPI
package import Controller
import Libc
import Synchronization

/// A command's error message, with an exit code for scripts.
package struct CommandFailure: Error, CustomStringConvertible {
    package enum Code: Int32 {
        case failed = 1
        case usage = 2
        case notFound = 3
        case unsafe = 4
    }

    package let code: Code
    package let description: String

    package init(_ code: Code, _ what: String, remedy: String = "") {
        self.init(code, lines: (remedy.isEmpty ? what : "\(what); \(remedy)").escapingControls())
    }

    /// Keeps the text's line breaks, as for an excerpt from a file.
    package init(_ code: Code, lines: String) {
        self.code = code
        description = lines
    }

    package init(_ error: OperatorError) {
        let code: Code =
            switch error.code {
            case .usage: .usage
            case .notFound: .notFound
            case .refused, .foreign: .unsafe
            case .state, .locked, .binaryMissing, .portInUse, .process, .damaged, .member, .store,
                .notRunning, .control:
                .failed
            }
        self.init(code, error.description)
    }
}

/// Ends a command whose error another process has printed.
package struct ReportedFailure: Error {
    let code: CommandFailure.Code

    package init(_ code: CommandFailure.Code) { self.code = code }
}

extension CommandFailure {
    package init(cannotExecute program: String, _ number: Int32) {
        let remedies = [
            "etcdctl": "install it (Debian: etcd-client) or give its path",
            "kubectl": "install it in a directory of PATH",
        ]
        self.init(
            number == ENOENT ? .notFound : .failed,
            "cannot execute \(program): \(systemMessage(number))",
            remedy: remedies[program] ?? ""
        )
    }

    /// Prints the failure without exiting, for a command that continues with other clusters.
    package func tell(about name: ClusterName) {
        let label = Terminal.standardError.paint("error:", .red)
        let lines: String = "\(label) \(name): \(self)\n"
        Terminal.standardError.write(lines)
    }
}
