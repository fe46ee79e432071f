import DiskIO
import Glibc
import Machine
import Planning
import StorageDoubles
import TestKit
import Testing

/// Processes are seen whatever some disk does.
extension LocalRuntimeTests {
    @Test func `a file system that hangs keeps no process from being seen`() async throws {
        let stage = try Stage()
        let runtime = try stage.runtime()
        _ = try stage.start(stage.waiting, with: runtime)
        let answers = Flag()
        let next = LocalRuntime(
            root: stage.root,
            events: try FileEvents(),
            identity: { path in
                while path.hasSuffix("/orders-0/data"), !answers.isSet { sched_yield() }
                return FileIdentity(of: path)
            }
        )
        #expect(try next.adopt(ifOlderThan: .zero) == 1)
        #expect(next.process(using: stage.data) != .none)
        answers.set()
        try await stage.clean(runtime)
    }

    /// The folder of a cluster's members may be a mount of its own.
    @Test func `a members' folder that hangs keeps no process from being seen`() async throws {
        let stage = try Stage()
        let runtime = try stage.runtime()
        _ = try stage.start(stage.waiting, with: runtime)
        let answers = Flag()
        let root = stage.root
        let hang = { @Sendable (path: String) in
            // The scan also looks at the members of other tests.
            while path.contains(root), path.contains("/members"), !answers.isSet { sched_yield() }
        }
        let next = LocalRuntime(
            root: stage.root,
            events: try FileEvents(),
            identity: { path in
                hang(path)
                return FileIdentity(of: path)
            },
            names: { path in
                hang(path)
                return try? FileDisk().list(path)
            }
        )
        #expect(try next.adopt(ifOlderThan: .zero) == 1)
        #expect(next.process(using: stage.data) != .none)
        answers.set()
        try await stage.clean(runtime)
    }

    /// As `ps` does then.
    @Test func `a process whose command line hangs hides no other`() async throws {
        let stage = try Stage()
        let runtime = try stage.runtime()
        _ = try stage.start(stage.waiting, with: runtime)
        let answers = Flag()
        let next = LocalRuntime(
            root: stage.root,
            events: try FileEvents(),
            command: { process in
                while process == 1, !answers.isSet { sched_yield() }
                return ProcFile.command(process)
            }
        )
        #expect(try next.adopt(ifOlderThan: .zero) == 1)
        #expect(next.process(using: stage.data) != .none)
        answers.set()
        try await stage.clean(runtime)
    }
}
