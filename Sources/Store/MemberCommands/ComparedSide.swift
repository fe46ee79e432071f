import DiskIO
import EtcdProto
import Keyspace
import Member
import Server
import SwiftProtobuf

/// Where a record can be read again. It is small, because there are two for each compared key.
enum RecordPlace {
    case snapshot(main: Int64, sub: UInt32)
    case scratch(offset: Int64, count: UInt32)
}

/// One side of `snapshot diff`: a snapshot with delta log segments, or saved range responses.
struct ComparedSide {
    /// A side's part of the command line.
    struct Input {
        let path: String
        let deltas: String?
        let revision: Int64

        init(_ call: Command.Call, operand: Int, named name: String) throws(Fatal) {
            path = call.path(call.flags.operands[operand])
            deltas = call.flags.nonEmpty("\(name)-deltas").map(call.path)
            let asked = try call.revision("\(name)-revision")
            revision = asked == 0 ? .max : asked
        }
    }

    /// One version of a key.
    struct Version {
        let key: [UInt8]
        let revision: Int64
        /// Nil for a deletion.
        let place: RecordPlace?
    }

    private typealias RowVisitor = (RecordKey, _ record: Span<UInt8>) throws(Fatal) -> Void

    private let path: String
    /// Nil if `files` are range responses.
    private let snapshot: SnapshotView?
    private let files: [String]
    private let scratch: ScratchRecords
    private let disk: any Disk

    init(_ input: Input, _ scratch: ScratchRecords, _ call: Command.Call) throws(Fatal) {
        let disk = call.disk
        func paths(in folder: String?) throws(Fatal) -> [String] {
            guard let folder else { return [] }
            return try onDisk { () throws(DiskError) in try disk.list(folder) }
                .map { "\(folder)/\($0)" }
        }
        (path, self.scratch, self.disk) = (input.path, scratch, disk)
        let status = try onDisk { () throws(DiskError) in try disk.status(input.path) }
        guard status?.isDirectory != true else {
            (snapshot, files) = (nil, try paths(in: input.path))
            guard !files.isEmpty, input.deltas == nil, input.revision == .max else {
                let what = "\(input.path) is a directory"
                throw Fatal(.failure, what, remedy: "specify a snapshot file")
            }
            return
        }
        let file = try call.open(input.path)
        if !call.flags.isOn("skip-hash-check") { try SnapshotAtCommand.refuseDamaged(file) }
        (snapshot, files) = (try SnapshotCommands.view(of: file), try paths(in: input.deltas))
    }

    /// Visits the versions of the wanted keys with their records, each key's oldest first.
    ///
    /// - Parameter earliest: A revision that must not be compacted.
    func scan(
        upTo revision: Int64,
        keeping earliest: Int64,
        _ isWanted: ([UInt8]) -> Bool,
        _ body: (Version, _ record: Span<UInt8>) -> Void
    ) throws(Fatal) {
        // Segments and responses have no index, so their records are copied to the scratch file.
        var firstCopied = snapshot == nil ? 0 : Int64.max
        if snapshot != nil, let first = files.first {
            firstCopied = try inBackend { () throws(BackendError) in
                try DeltaFiles.read(first, on: disk).first
            }
        }
        func visit(_ row: RecordKey, _ record: Span<UInt8>) throws(Fatal) {
            guard let key = Record.key(in: record), isWanted(key) else { return }
            let main = row.revision.main
            var place: RecordPlace?
            if !row.isTombstone, main >= firstCopied {
                place = try scratch.add(record)
            } else if !row.isTombstone {
                place = .snapshot(main: main, sub: UInt32(row.revision.sub))
            }
            body(Version(key: key, revision: main, place: place), record)
        }
        guard let snapshot else { return try scanResponses(visit) }
        guard earliest < .max || !files.isEmpty else { return try scan(snapshot, visit) }
        let deltas = DeltaFiles(paths: files).each(on: disk)
        let past = PointInTimeView(of: snapshot, deltas, at: revision)
        _ = try inBackend { () throws(BackendError) in
            try past.baseCompactRevision(keeping: earliest)
        }
        try scan(past, visit)
    }

    func record(at place: RecordPlace) throws(Fatal) -> Record {
        var bytes: [UInt8]?
        switch place {
        case .scratch(let offset, let count):
            bytes = try scratch.read(at: offset, count: Int(count))
        case .snapshot(let main, let sub):
            let row = RecordKey(Revision(main: main, sub: Int64(sub)))
            _ = try inBackend { () throws(BackendError) in
                try snapshot?.withRecord(row) { bytes = [UInt8](copying: $0) }
            }
        }
        guard let bytes, let record = Record(bytes) else {
            throw Fatal(.corruption, "a row of \(path) is damaged", remedy: "use another file")
        }
        return record
    }

    private func scan(_ view: any BackendView, _ visit: RowVisitor) throws(Fatal) {
        var validator = RecordValidator()
        var failure: Fatal?
        try inBackend { () throws(BackendError) in
            try view.scan(.key, from: []) { key, value in
                do throws(Fatal) {
                    if let refusal = validator.refusal(key, value) { throw .keyspace(refusal) }
                    if let row = validator.previous { try visit(row, value) }
                } catch {
                    failure = error
                }
                return failure == nil
            }
        }
        if let failure { throw failure }
    }

    private func scanResponses(_ visit: RowVisitor) throws(Fatal) {
        for file in files {
            let bytes = try onDisk { () throws(DiskError) in try disk.read(file, maxSize: 1 << 28) }
            let records: [(Int64, [UInt8])]
            do {
                records = try RangeResponse(serializedBytes: bytes).kvs.map {
                    ($0.modRevision, try $0.serializedBytes())
                }
            } catch {
                let what = "\(file) is not a range response"
                throw Fatal(.failure, what, remedy: "specify a snapshot file")
            }
            for (revision, record) in records {
                try visit(RecordKey(Revision(main: revision)), record.span)
            }
        }
    }
}
