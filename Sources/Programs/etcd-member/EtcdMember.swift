import Essentials
import MemberCommands
import Server

/// The entry point. The implementation is in `Server` and `MemberCommands`.
@main
enum EtcdMember {
    static func main() {
        Environment.silenceDispatch()
        Launcher.run(
            arguments: Array(CommandLine.arguments.dropFirst()),
            environment: Environment.variables,
            workingDirectory: Environment.workingDirectory,
            release: Release.current,
            commands: Command.summaries,
            runCommand: Command.run(_:workingDirectory:)
        )
    }
}
