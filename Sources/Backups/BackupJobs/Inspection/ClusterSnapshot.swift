import Adapters
import Backup
import ClusterAPI
package import Controller
package import DiskIO
import ProcessesAndFiles

/// A cluster's current or past data, or a file, for commands that inspect it.
package enum ClusterSnapshot {
    package enum Moment: Hashable, Sendable {
        case now
        case past(PointInTime)

        package init(_ text: String) {
            self = text == "now" ? .now : .past(PointInTime(text))
        }
    }

    case past(RestorePlan)
    case present(PresentSnapshot)
    case file(FileSnapshot)

    /// The name for messages.
    package var name: String {
        switch self {
        case .past(let plan): plan.name
        case .present: "the current data"
        case .file(let file): file.name
        }
    }

    /// Writes the data as a snapshot file that etcd's own tools can read.
    ///
    /// - Parameters:
    ///   - path: A file that does not exist yet. A failure leaves no file behind.
    ///   - keptBytes: See `Replay.keptBytes`.
    package func write(to path: String, keptBytes: Int64 = 0, tell: (String) -> Void)
        async throws(OperatorError)
    {
        switch self {
        case .past(let plan): try await plan.write(to: path, keptBytes: keptBytes, tell: tell)
        case .present(let present): try await present.write(to: path, tell: tell)
        case .file(let file): try await file.write(to: path, verifies: true, tell: tell)
        }
    }

    /// The size up to which a replayed snapshot keeps its history, for a user who looks at that.
    var inspectedBytes: Int64 { 2 * backupSize + (64 << 20) }

    private var backupSize: Int64 {
        if case .past(let plan) = self { plan.backup?.snapshot.size ?? 0 } else { 0 }
    }

    /// Puts this snapshot's name for `path` in a tool's error. The user does not know `folder`.
    func rename(_ path: String, of folder: String, in error: OperatorError) -> OperatorError {
        let place = error.place.hasPrefix(folder) ? "" : error.place
        let what = error.what.replacing(path, with: name)
        return OperatorError(error.code, what, at: place, remedy: error.remedy)
    }

    /// Writes the snapshot into `folder`, and runs a tool that verifies it as it reads.
    private func inspect(
        in folder: String,
        tell: (String) -> Void,
        with tool: (SnapshotReader, _ path: String) async throws(OperatorError) -> any DiskFile
    ) async throws(OperatorError) -> any DiskFile {
        let path = folder + "/0.db"
        if case .file(let file) = self {
            try await file.write(to: path, verifies: false, tell: tell)
        } else {
            try await write(to: path, keptBytes: inspectedBytes, tell: tell)
        }
        tell("reading the keys")
        do throws(OperatorError) {
            return try await tool(try SnapshotReader(memberBinary: nil), path)
        } catch {
            throw rename(path, of: folder, in: error)
        }
    }

    /// Like `write`, for an etcd that must accept writes under the source's quota. The delta log
    /// records neither compactions nor disarmed alarms, so the history is dropped if the file has
    /// an alarm, or has outgrown both its full backup and half of the quota.
    ///
    /// - Parameter quota: Nil if it is unknown.
    package func export(to path: String, quota: Int64?, tell: (String) -> Void)
        async throws(OperatorError)
    {
        var limit = Int64.max
        // A mebibyte fits under any practical quota.
        if case .past = self { limit = max(backupSize, (quota ?? 0) / 2, 1 << 20) }
        let (disk, work) = (host.disk, RestorePlan.workPath(of: path))
        try onDisk { () throws(DiskError) in
            guard try disk.status(work) == nil else {
                throw DiskError(.alreadyExists, "create", work, reason: "it already exists")
            }
        }
        try await write(to: path, keptBytes: limit, tell: tell)
        do throws(OperatorError) {
            tell("checking the size and the alarms")
            let output = work + "/compacted.db"
            try onDisk { () throws(DiskError) in try disk.createDirectory(work) }
            try await SnapshotReader(memberBinary: nil).compact(path, above: limit, as: output)
            try onDisk { () throws(DiskError) in
                if try disk.status(output) != nil { try disk.rename(output, to: path) }
                try disk.removeAll(work)
                try disk.syncDirectory(Path.parent(of: path))
            }
        } catch {
            // The file could be mistaken for a finished export.
            try? disk.remove(path)
            try? disk.removeAll(work)
            throw error
        }
    }

    /// Returns a file with a key's value and a newline. It stays readable after `folder` is
    /// removed.
    ///
    /// - Parameter folder: A directory for temporary files.
    package func value(
        of key: String,
        in folder: String,
        tell: (String) -> Void
    ) async throws(OperatorError) -> any DiskFile {
        try await inspect(in: folder, tell: tell) { (reader, path) async throws(OperatorError) in
            try await reader.value(of: key, in: path)
        }
    }

    /// Returns a file with one `PrefixUsage` as JSON per line, the largest first.
    ///
    /// - Parameter options: Flags of `etcd-member snapshot usage`.
    package func usage(
        _ options: [String],
        in folder: String,
        tell: (String) -> Void
    ) async throws(OperatorError) -> any DiskFile {
        try await inspect(in: folder, tell: tell) { (reader, path) async throws(OperatorError) in
            try await reader.usage(of: path, options)
        }
    }

    /// Returns a file with one line for each key whose value differs in `other`.
    package func difference(
        to other: ClusterSnapshot,
        prefix: String,
        asJSON: Bool,
        in folder: String,
        tell: (String) -> Void
    ) async throws(OperatorError) -> any DiskFile {
        let spans = [KeySpan(prefix: Array(prefix.utf8))]
        let (first, second) = (folder + "/0.db", folder + "/1.db")
        var old: ComparedFiles
        var new: ComparedFiles
        if case .past(let from) = self, case .past(let to) = other,
            let later = from.coveringBoth(to)
        {
            let (files, compacted) = try await later.fetchForComparison(to: first, tell: tell)
            (old, new) = (files, files)
            (old.revision, new.revision) = (from.revision, to.revision)
            if from.revision < compacted { old = try await fetch(spans, to: second, tell: tell) }
            if to.revision < compacted {
                new = try await other.fetch(spans, to: second, tell: tell)
            }
        } else {
            old = try await fetch(spans, to: first, tell: tell)
            new = try await other.fetch(spans, to: second, tell: tell)
        }
        tell("reading the keys")
        do throws(OperatorError) {
            let reader = try SnapshotReader(memberBinary: nil)
            return try await reader.difference(old, new, in: spans, asJSON: asJSON)
        } catch {
            throw other.rename(second, of: folder, in: rename(first, of: folder, in: error))
        }
    }

    /// Fetches at least the keys in `spans`.
    func fetch(_ spans: [KeySpan], to path: String, tell: (String) -> Void)
        async throws(OperatorError) -> ComparedFiles
    {
        switch self {
        case .past(let plan): return try await plan.fetchForComparison(to: path, tell: tell).files
        case .present(let present):
            return try await present.fetch(spans, to: path, tell: tell).files
        case .file(let file):
            try await file.write(to: path, verifies: false, tell: tell)
            return ComparedFiles(path, isVerified: false)
        }
    }
}
