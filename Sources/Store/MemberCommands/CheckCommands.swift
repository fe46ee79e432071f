import DiskIO
import EtcdProto
import Keyspace
import LMDBStore
import Member
import Raft
import Server
import Storage

/// `check wal`, `check store` and `check snapshot`: report what the files hold and whether a member
/// could use them, without changing them. They continue past damage where possible.
enum CheckCommands {
    static let log = Command(
        name: "check wal",
        operands: "PATH",
        operandCount: 1...1,
        meaning:
            """
            Verify the write-ahead log (WAL) of etcd-member or etcd. PATH is a data directory or \
            its wal directory.
            """,
        flags: [],
        examples: ["etcd-member check wal /var/lib/etcd"]
    ) { call throws(Fatal) in
        let directory = try logDirectory(call)
        let inspection: WAL.Inspection
        do throws(WALError) {
            inspection = try WAL.inspect(on: call.disk, directory: directory)
        } catch {
            throw .log(error)
        }
        for segment in inspection.segments {
            let entries = segment.entries.map { "entries \($0.lowerBound) to \($0.upperBound)" }
            let damage = segment.damage.map { "\n  DAMAGED: \($0)" } ?? ""
            print(
                segment.name,
                "\(ByteText.readable(segment.bytes)), used \(segment.end), "
                    + "\(segment.records) records, \(entries ?? "no entries")\(damage)"
            )
        }
        switch inspection.verdict {
        case .failure(let error):
            print("verdict", "DAMAGED: \(error)")
            return .corruption
        case .success(let contents):
            try describe(contents)
            return .stopped
        }
    }

    private static func describe(_ contents: WAL.Contents) throws(Fatal) {
        if let (member, cluster) = try? Startup.identity(in: contents.metadata, "") {
            print("member", "\(member) of cluster \(cluster)")
        }
        let state = contents.hardState
        print("state", "term \(state.term), vote \(state.vote), commit \(state.commit)")
        print("starts at", "index \(contents.marker.index), term \(contents.marker.term)")
        if !contents.entries.isEmpty {
            print("entries", "\(contents.marker.index.rawValue + 1) to \(contents.lastIndex)")
        }
        let lastTerm = contents.entries.last?.term ?? contents.marker.term
        print("ends with", "index \(contents.lastIndex), term \(lastTerm)")
        if let torn = contents.tornTail {
            print(
                "torn write",
                """
                \(torn.file) from byte \(torn.offset): interrupted by a power loss and never \
                acknowledged; the next start truncates it
                """
            )
        }
        print("verdict", "ok")
    }

    private static func logDirectory(_ call: Command.Call) throws(Fatal) -> String {
        let path = call.operand
        do throws(DiskError) {
            if try !WAL.exists(on: call.disk, directory: path + "/member/wal"),
                let dedicated = try WALDirectoryRecord.read(in: path + "/member", on: call.disk)
            {
                return dedicated
            }
            for candidate in [path + "/member/wal", path + "/wal", path]
            where try call.disk.status(candidate)?.isDirectory == true {
                return candidate
            }
        } catch {
            throw .disk(error)
        }
        throw Fatal(
            .failure,
            "directory \(path) not found",
            remedy: "specify a data directory or a WAL directory"
        )
    }

    static let store = Command(
        name: "check store",
        operands: "PATH",
        operandCount: 1...1,
        meaning:
            """
            Verify every record in a member's backend. PATH is a data directory or its store \
            directory.
            """,
        flags: [
            Flag(
                "in-process",
                .boolean,
                "false",
                "Read in this process instead of a child process. A damaged page can crash LMDB."
            )
        ],
        examples: ["etcd-member check store /var/lib/etcd"]
    ) { call throws(Fatal) in
        guard let directory = try StorePath.store(of: call) else {
            throw Fatal(
                .failure,
                "\(call.operand) is a file",
                remedy: "see etcd-member check snapshot --help"
            )
        }
        if call.flags.isOn("in-process") {
            do throws(BackendError) {
                let view = try StoreFolder(directory, on: call.disk).openView()
                defer { view.close() }
                return tell(StoreReport(view))
            } catch {
                throw .backend(error)
            }
        }
        let end = try SelfSubprocess.run(["check", "store", directory, "--in-process"])
        switch end {
        case .exited(let code): return ExitCode(rawValue: code) ?? .failure
        case .killed(let signal):
            print(
                "verdict",
                """
                DAMAGED: the process reading \(directory) was killed by signal \(signal), \
                which indicates a damaged page; replace this member, or restore it from a backup
                """
            )
            return .corruption
        }
    }

    static let snapshot = Command(
        name: "check snapshot",
        operands: "FILE",
        operandCount: 1...1,
        meaning: "Verify every page and record of a snapshot file, and its checksum.",
        flags: [],
        examples: ["etcd-member check snapshot backup.db"]
    ) { call throws(Fatal) in
        let file = try call.open(call.operand)
        defer { file.close() }
        let checksum = try onDisk { () throws(DiskError) in try SnapshotChecksum(of: file) }
        let view = try SnapshotCommands.view(of: file)
        var report = StoreReport(view)
        switch checksum {
        case .right: report.note("checksum", "ok")
        case .absent: report.note("checksum", "none (a database file, not a saved snapshot)")
        case .wrong:
            report.problem("the checksum at the end of the file does not match the database")
        }
        return tell(report)
    }

    private static func tell(_ report: StoreReport) -> ExitCode {
        for fact in report.facts { print(fact.name, fact.value) }
        for problem in report.problems { print("problem", problem) }
        print("verdict", report.problems.isEmpty ? "ok" : "DAMAGED")
        return report.problems.isEmpty ? .stopped : .corruption
    }

    private static func print(_ name: String, _ value: String) {
        StandardStream.output.write("\(name): \(value)\n")
    }
}
