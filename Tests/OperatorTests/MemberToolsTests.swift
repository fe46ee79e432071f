import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Foundation
import ProcessesAndFiles
import Raft
import Storage
import StorageDoubles
import TestKit
import Testing

/// How the exit codes and output of recovery tools are interpreted.
@Suite(.timeLimit(.minutes(1))) struct MemberToolsTests {
    /// A script that stands in for `etcd-member`.
    private struct ScriptProgram: BinaryStore {
        let embeddedPath: String

        func version(of source: String) async throws(OperatorError) -> EtcdVersion {
            try await FakePrograms().version(of: source)
        }

        func pin(_ source: String) throws(OperatorError) -> PinnedBinary {
            try FakePrograms().pin(source)
        }

        func path(of pinned: PinnedBinary, from source: String) throws(OperatorError)
            -> String
        {
            embeddedPath
        }
    }

    /// Salvages with this script as the tool. Returns the revision, or the error's code and text.
    private func salvage(by script: String) async throws -> String {
        let folder = try TemporaryDirectory("tools")
        defer { folder.remove() }
        let path = folder.path + "/etcd-member"
        try FileDisk().replace(path, with: Array("#!/bin/sh\n\(script)\n".utf8))
        try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: path)
        let tools = MemberTools(
            events: try FileEvents(),
            programs: ScriptProgram(embeddedPath: path),
            disk: FileDisk()
        )
        let copy = SurvivorCopy(
            folder: folder.path,
            data: folder.path + "/data",
            name: "orders-0",
            etcd: nil
        )
        do throws(OperatorError) {
            return "\(try await tools.salvage(copy).revision)"
        } catch {
            return "\(error.code): \(error.what)"
        }
    }

    @Test func `a recovery tool's result is parsed from its last output line, even after 3 MB`()
        async throws
    {
        let talk = "head -c 3000000 /dev/zero | tr '\\0' 'x'; echo"
        #expect(try await salvage(by: "\(talk); echo '{\"revision\": 7}'") == "7")
    }

    @Test func `only exit code 65 from a recovery tool means damaged data`() async throws {
        let damaged = try await salvage(by: "echo 'page 7 is torn'; exit 65")
        #expect(damaged == "damaged: “page 7 is torn”")
        for end in ["exit 1", "exit 74", "kill -9 $$"] {
            let other = try await salvage(by: "echo 'no'; \(end)")
            #expect(other.hasPrefix("process: ") && other.hasSuffix("failed: “no”"), "\(other)")
        }
        #expect(try await salvage(by: "kill -9 $$").hasSuffix("failed: killed by signal 9"))
        let silent = try await salvage(by: "true")
        #expect(silent.hasPrefix("process: `snapshot salvage` printed no result"))
    }

    @Test func `an abandoned salvage ends a temporary etcd that does not serve yet`() async throws {
        let folder = try TemporaryDirectory("abandoned")
        defer { folder.remove() }
        let (disk, etcd, idFile) = (FileDisk(), folder.path + "/etcd", folder.path + "/id")
        let script = "#!/bin/sh\ncd \(folder.path); echo $$ >new; mv new id; exec sleep 50\n"
        try disk.replace(etcd, with: Array(script.utf8))
        try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: etcd)
        var copy = SurvivorCopy(
            folder: folder.path,
            data: folder.path + "/data",
            name: "orders-0",
            etcd: etcd
        )
        try disk.createDirectory(copy.data + "/member")
        let wal = try WAL.create(
            on: disk,
            directory: copy.data + "/member/wal",
            metadata: [0x08, 0xA1, 0x01, 0x10, 0xC1, 0x01],
            segmentSize: 4096
        )
        let (term, index) = (Term(rawValue: 1), LogIndex(rawValue: 1))
        let entry = Entry(term: term, index: index, data: [7])
        try wal.append([entry], hardState: HardState(term: term, commit: index))
        try wal.sync()
        wal.close()
        copy.isAbandoned = { FileManager.default.fileExists(atPath: idFile) }
        let tools = MemberTools(
            events: try FileEvents(),
            programs: ScriptProgram(embeddedPath: ""),
            disk: disk
        )
        let began = ContinuousClock.now
        let error = await #expect(throws: OperatorError.self) { try await tools.salvage(copy) }
        #expect(error?.what == "the cluster is stopping")
        #expect(began.duration(to: .now) < .seconds(40))
        let id = String(decoding: try disk.read(idFile).dropLast(), as: UTF8.self)
        #expect(!FileManager.default.fileExists(atPath: "/proc/\(id)"))
    }

    @Test func `data of a recent etcd with authentication is recovered without credentials`()
        async throws
    {
        let (etcd, etcdctl) = try (CurrentEtcd.tool("etcd"), CurrentEtcd.tool("etcdctl"))
        let folder = try TemporaryDirectory("closed")
        defer { folder.remove() }
        let copy = SurvivorCopy(
            folder: folder.path,
            data: folder.path + "/data",
            name: "orders-0",
            etcd: etcd
        )
        let urls = freePorts(2).map { "http://127.0.0.1:\($0)" }
        let member = try Program(
            etcd,
            [
                "--name", copy.name, "--data-dir", copy.data,
                "--listen-client-urls", urls[0], "--advertise-client-urls", urls[0],
                "--listen-peer-urls", urls[1], "--initial-advertise-peer-urls", urls[1],
                "--initial-cluster", "\(copy.name)=\(urls[1])",
            ]
        )
        let commands = [
            ["put", "hello", "world"], ["user", "add", "root:secret"],
            ["user", "grant-role", "root", "root"], ["auth", "enable"],
        ]
        for command in commands {
            let done = try await Program.run(etcdctl, ["--endpoints", urls[0]] + command)
            #expect(done.status == 0, "\(command): \(done.errors)")
        }
        member.signal(SIGKILL)
        _ = try await member.waitForExit()
        let tools = MemberTools(
            events: try FileEvents(),
            programs: ScriptProgram(embeddedPath: ""),
            disk: FileDisk()
        )
        #expect(try await tools.salvage(copy).revision == 2)
    }
}
