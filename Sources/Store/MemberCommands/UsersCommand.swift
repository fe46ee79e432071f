import DiskIO
import EtcdProto
import Keyspace
import Member
import Server
import SwiftProtobuf

/// `snapshot users`: the users and roles for a delta log.
enum UsersCommand {
    static let users = Command(
        name: "snapshot users",
        operands: "FILE",
        operandCount: 1...1,
        meaning:
            """
            Write a delta log segment that has only the users, password hashes and roles of a \
            snapshot. With `snapshot at` or `snapshot stage`, they replace those of other data.
            """,
        flags: [Flag("output", .text, "", "File to create; it must not exist.")],
        examples: ["etcd-member snapshot users backup.db --output users.delta"]
    ) { call throws(Fatal) in
        let output = try call.requiredPath("output")
        let file = try call.open(call.operand)
        defer { file.close() }
        try SnapshotAtCommand.refuseDamaged(file)
        let view = try SnapshotCommands.view(of: file)
        let delta = try inBackend { () throws(BackendError) in try Delta(usersOf: view) }
        guard let bytes: [UInt8] = try? delta.serializedBytes() else {
            throw Fatal(.corruption, "the users exceed 2 GiB", remedy: "use another snapshot file")
        }
        try AtomicFile.make(output, on: call.disk) { target throws(Fatal) in
            try onDisk { () throws(DiskError) in
                try target.write(bytes, at: 0)
                try target.sync()
            }
        }
        return .stopped
    }
}
