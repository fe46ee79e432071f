import Foundation
import TestKit
import Testing

@Suite struct ProgramTests {
    @Test func `a child's exit is noticed even if another child was started at the same time`()
        async throws
    {
        var servers: [Program] = []
        defer { for server in servers { server.signal(SIGKILL) } }
        var commands: [Program] = []
        for _ in 0..<60 {
            let server = Task { try Program("/bin/sleep", ["600"]) }
            let command = Task { try Program("/bin/true") }
            servers.append(try await server.value)
            commands.append(try await command.value)
        }
        for command in commands { #expect(try await command.waitForExit() == 0) }
    }

    @Test func `a child process timeout names the command and its process state`() async throws {
        let error = await #expect(throws: NotInTime.self) {
            try await Program.run("/bin/sleep", ["600"], within: .milliseconds(50))
        }
        #expect(error?.description.contains("`sleep 600` ends (State:") == true)
    }
}
