import DiskIO
import EtcdProto
import Raft
import Server
import Storage

/// `wal raise-commit`: the only offline command that modifies an upstream etcd WAL.
enum LogCommands {
    static let raiseCommit = Command(
        name: "wal raise-commit",
        operands: "PATH",
        operandCount: 1...1,
        meaning:
            """
            Mark every WAL entry in an upstream etcd data directory as committed. Otherwise etcd \
            --force-new-cluster discards entries above the commit index, even though they may have \
            been acknowledged. Use only after quorum loss, on a copy of the most up-to-date \
            surviving member.
            """,
        flags: [Command.writeOut],
        examples: ["etcd-member wal raise-commit /tmp/copy.etcd -w json"]
    ) { call throws(Fatal) in
        let path = call.operand
        let lock = try lock(path, on: call.disk)
        defer { lock.release() }
        let found: Survivor
        let raise: WAL.CommitRaise
        do throws(WALError) {
            found = try Survivor.read(dataDirectory: path, on: call.disk)
            raise = try WAL.raiseCommit(on: call.disk, directory: path + "/member/wal")
        } catch {
            throw .log(error)
        }
        let row = OutputRow(values: [
            .init("commit before", "commitBefore", Int64(clamping: raise.before.commit.rawValue)),
            .init("raft index", "raftIndex", Int64(clamping: raise.lastIndex.rawValue)),
            .init("raft term", "raftTerm", Int64(clamping: raise.lastTerm.rawValue)),
            .init("entries committed", "entriesCommitted", Int64(clamping: raise.entries)),
            .init("member", "memberID", text: MemberID(rawValue: found.memberID).description),
            .init("cluster", "clusterID", text: ClusterID(rawValue: found.clusterID).description),
        ])
        StandardStream.output.write(row.text(call.format))
        return .stopped
    }

    /// Takes the database's lock, which fails while etcd is running.
    private static func lock(_ path: String, on disk: any Disk) throws(Fatal) -> any DiskLock {
        let database = path + "/member/snap/db"
        do throws(DiskError) {
            if try disk.status(database) != nil { return try disk.lock(database) }
        } catch {
            throw .disk(error)
        }
        throw Fatal(
            .foreignData,
            "\(database) not found, so this is not an upstream etcd data directory",
            remedy:
                """
                for etcd-member data, use `snapshot salvage` or start the member with \
                --force-new-cluster
                """
        )
    }
}
