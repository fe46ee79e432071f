import ClusterModel
import DiskIO
import Glibc
import ProcessesAndFiles
import StorageDoubles
import TestKit
import Testing

/// The process scan finds members even when a disk hangs.
extension LocalRuntimeTests {
    @Test func `a hung file system does not hide a member from the process scan`() async throws {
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

    /// The directory of a cluster's members may be a separate mount.
    @Test func `a restarted operator finds a running member even if its data disk hangs`()
        async throws
    {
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

    /// Reading such a command line hangs `ps` too.
    @Test func `a process whose command line cannot be read does not block the process scan`()
        async throws
    {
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
