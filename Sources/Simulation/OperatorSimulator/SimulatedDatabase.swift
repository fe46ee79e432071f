import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
import Raft
import Storage

/// The database of a member whose WAL is about to be damaged. Other simulated members need none,
/// since they replay their whole WAL.
enum SimulatedDatabase {
    /// The file has the last applied index and term in its first line, and then a snapshot.
    static func path(in data: String) -> String { data + "/member/store/applied" }

    /// The file has the key whose record is damaged.
    static func damagedKeyPath(in data: String) -> String { data + "/member/store/damaged-key" }

    static func write(_ applied: ArraySlice<Entry>, in data: String, on disk: any Disk)
        throws(DiskError)
    {
        guard let last = applied.last else { return }
        let head = Array("\(last.index.rawValue) \(last.term.rawValue)\n".utf8)
        let rows = SimulatedSnapshot(applied.map { Command($0.data) })
        try disk.replace(path(in: data), with: head + rows.bytes)
    }

    /// Like `snapshot salvage --drop-damaged`, and with the same reader of the WAL.
    static func salvage(_ copy: SurvivorCopy, on disk: any Disk) throws(OperatorError)
        -> Recovery.SourceSnapshot
    {
        do throws(DiskError) {
            if let salvaged = try snapshot(of: copy, on: disk) { return salvaged }
        } catch {
            throw OperatorError(.state, "salvage failed: \(error)")
        }
        throw OperatorError(.damaged, "the WAL and the database are both damaged")
    }

    private static func snapshot(of copy: SurvivorCopy, on disk: any Disk) throws(DiskError)
        -> Recovery.SourceSnapshot?
    {
        guard try disk.status(path(in: copy.data)) != nil else { return nil }
        let bytes: [UInt8] = try disk.read(path(in: copy.data))
        let head: ArraySlice<UInt8> = bytes.prefix { $0 != UInt8(ascii: "\n") }
        let words = String(decoding: head, as: UTF8.self).split(separator: " ")
        guard words.count == 2, let index = UInt64(words[0]), let term = UInt64(words[1]) else {
            return nil
        }
        let remnant = try LogRemnant(
            in: Replica.folder(copy.data),
            on: disk,
            after: LogIndex(rawValue: index),
            term: Term(rawValue: term)
        )
        let rows = SimulatedSnapshot(reading: Array(bytes.dropFirst(head.count + 1)))
        let later: [Command] = remnant.entries.map { Command($0.data) }
        var commands = rows.commands + later
        var dropped: Recovery.Dropped?
        if try disk.status(damagedKeyPath(in: copy.data)) != nil {
            let key = String(decoding: try disk.read(damagedKeyPath(in: copy.data)), as: UTF8.self)
            dropped = .init(what: key, newestRevision: SimulatedSnapshot(commands).story.revision)
            commands.append(.delete(key: key))
        }
        let snapshot = SimulatedSnapshot(commands)
        let file = copy.folder + "/salvaged.db"
        try disk.replace(file, with: snapshot.bytes)
        var salvaged = Recovery.SourceSnapshot(
            snapshot: file,
            hasHash: false,
            revision: snapshot.story.revision,
            bump: 0
        )
        let lastTerm: UInt64 = remnant.entries.last?.term.rawValue ?? term
        salvaged.end = WALEnd(term: lastTerm, index: index + UInt64(later.count), commit: index)
        salvaged.dropped = dropped
        return salvaged
    }
}
