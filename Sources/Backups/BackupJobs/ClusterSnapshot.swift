package import Controller
package import DiskIO
import Machine

/// What a cluster holds, or held at some moment, for whoever wants to look into it.
package enum ClusterSnapshot {
    /// `now`, or a moment that is past.
    package enum Moment: Hashable, Sendable {
        case now
        case past(PointInTime)

        package init(_ text: String) {
            self = text == "now" ? .now : .past(PointInTime(text))
        }
    }

    case past(PastSnapshot)
    case present(PresentSnapshot)

    /// For people.
    package var name: String {
        switch self {
        case .past(let past): past.name
        case .present: "the current data"
        }
    }

    /// Writes it as the snapshot file that etcd's own programs read.
    ///
    /// - Parameter path: A file that does not exist. After a failure there is none.
    package func write(to path: String, tell: (String) -> Void) async throws(OperatorError) {
        switch self {
        case .past(let past): try await past.write(to: path, tell: tell)
        case .present(let present): _ = try await present.write(to: path, tell: tell)
        }
    }

    /// A file with the value that a key has there, and the end of a line. It can be read when the
    /// folder is gone.
    ///
    /// - Parameter folder: For what is needed meanwhile.
    package func value(
        of key: String,
        in folder: String,
        tell: (String) -> Void
    ) async throws(OperatorError) -> any DiskFile {
        let path = folder + "/past.db"
        try await write(to: path, tell: tell)
        return try await SnapshotReader(memberBinary: nil).value(of: key, in: path)
    }

    /// The same with a `PrefixUsage` as JSON on each line, the largest first.
    ///
    /// - Parameter options: Flags of `etcd-member snapshot usage`.
    package func usage(
        _ options: [String],
        in folder: String,
        tell: (String) -> Void
    ) async throws(OperatorError) -> any DiskFile {
        let path = folder + "/usage.db"
        try await write(to: path, tell: tell)
        tell("counting keys")
        return try await SnapshotReader(memberBinary: nil).usage(of: path, options)
    }

    /// The same with the keys that have another value in another one, a line for each.
    package func difference(
        to other: ClusterSnapshot,
        prefix: String,
        asJSON: Bool,
        in folder: String,
        tell: (String) -> Void
    ) async throws(OperatorError) -> any DiskFile {
        let (old, new) = (folder + "/old.db", folder + "/new.db")
        try await write(to: old, tell: tell)
        try await other.write(to: new, tell: tell)
        return try await SnapshotReader(memberBinary: nil)
            .difference(old, new, prefix: prefix, asJSON: asJSON)
    }
}
