import DiskIO
import Keyspace
import Server

/// Keeps records in the file that `--scratch` names. It is created with the first record and
/// unlinked at once, so that it ends with the process.
final class ScratchRecords {
    private static let bufferBytes = 1 << 20

    private let call: Command.Call
    private var file: (any DiskFile)?
    /// The size of the file.
    private var written: Int64 = 0
    /// The records that follow those in the file.
    private var buffer: [UInt8] = []

    init(_ call: Command.Call) { self.call = call }

    func add(_ record: Span<UInt8>) throws(Fatal) -> RecordPlace {
        let file = try opened()
        if buffer.count >= Self.bufferBytes {
            try onDisk { () throws(DiskError) in try file.write(buffer, at: written) }
            written += Int64(buffer.count)
            buffer.removeAll(keepingCapacity: true)
        }
        let offset = written + Int64(buffer.count)
        buffer += [UInt8](copying: record)
        return .scratch(offset: offset, count: UInt32(record.count))
    }

    func read(at offset: Int64, count: Int) throws(Fatal) -> [UInt8] {
        if offset >= written { return Array(buffer[Int(offset - written)...].prefix(count)) }
        let file = try opened()
        return try onDisk { () throws(DiskError) in try file.read(at: offset, count: count) }
    }

    private func opened() throws(Fatal) -> any DiskFile {
        if let file { return file }
        let path = try call.requiredPath("scratch")
        let created = try onDisk { () throws(DiskError) in try call.disk.open(path, .create) }
        try onDisk { () throws(DiskError) in try call.disk.remove(path) }
        file = created
        return created
    }
}
