import Adapters
package import ClusterAPI
package import Controller
package import DiskIO
import EtcdProto
import FoundationEssentials

/// The output of `etcd-member hashkv` for a snapshot file.
package struct SnapshotFacts: Decodable, Sendable {
    package let hash: UInt32
    /// The latest revision in the snapshot.
    package let hashRevision: Int64
    package let compactRevision: Int64
    /// The number of keys at `hashRevision`.
    package let keys: Int64
    /// The number of leases; nil if `etcd-member` is too old to say.
    package var leases: Int64?

    package init(hash: UInt32, hashRevision: Int64, compactRevision: Int64, keys: Int64 = 0) {
        self.hash = hash
        self.hashRevision = hashRevision
        self.compactRevision = compactRevision
        self.keys = keys
    }
}

extension SnapshotFacts {
    /// Computes the facts of a snapshot, which requires reading the whole file.
    ///
    /// - Parameters:
    ///   - name: The file's origin, for errors.
    ///   - folder: For temporary files, because the snapshot's own directory may be read-only.
    package static func read(
        _ path: String,
        named name: String,
        in folder: String
    ) async throws(OperatorError) -> SnapshotFacts {
        let link = folder + "/snapshot"
        try onDisk { () throws(DiskError) in try FileDisk().link(link, to: path) }
        do throws(OperatorError) {
            return try await SnapshotReader(memberBinary: nil).facts(of: link)
        } catch {
            throw OperatorError(error.code, error.what.replacing(link, with: name))
        }
    }
}

/// The files of one side of a comparison.
package struct ComparedFiles: Hashable, Sendable {
    /// A snapshot, or a directory of encoded `RangeResponse`s from one revision.
    package let path: String
    /// Whether the snapshot's checksum is known to be right.
    package let isVerified: Bool
    /// A directory of files with the changes since the snapshot, applied in name order.
    package var deltas: String?
    /// The last revision of the snapshot and the changes that counts; nil for all.
    package var revision: Int64?

    package init(_ path: String, isVerified: Bool = true) {
        (self.path, self.isVerified) = (path, isVerified)
    }
}

/// Operations on snapshot files, which may be arbitrarily large and from untrusted sources.
package protocol SnapshotTools: Sendable {
    func facts(of path: String) async throws(OperatorError) -> SnapshotFacts

    /// Writes the snapshot that would have been taken at a revision.
    ///
    /// - Parameters:
    ///   - deltas: A directory of files with the changes since `base`, applied in name order. It is
    ///     empty if `base` already has every change needed.
    ///   - compacts: Whether to leave out all history.
    ///   - output: The path to write, which must not exist yet.
    func rewind(
        _ base: String,
        _ deltas: String,
        to revision: Int64,
        compacts: Bool,
        as output: String
    ) async throws(OperatorError)

    /// Writes the snapshot as it would be at the first revision after a rebuild that revokes
    /// leases.
    func revokeLeases(
        in base: String,
        raisingTo revision: Int64,
        as output: String
    ) async throws(OperatorError)

    /// Writes a `Delta` with the snapshot's users and roles to a path that must not exist yet.
    func extractUsers(from path: String, as output: String) async throws(OperatorError)

    /// Returns a file that lists the keys without leases and their creation revisions, as JSON.
    func creations(in path: String) async throws(OperatorError) -> any DiskFile

    /// Returns a file that lists the keys that differ in some ranges, one per line.
    func difference(
        _ old: ComparedFiles,
        _ new: ComparedFiles,
        in spans: [KeySpan],
        asJSON: Bool
    ) async throws(OperatorError) -> any DiskFile
}

/// Runs snapshot operations in an `etcd-member` subprocess.
package struct SnapshotReader: SnapshotTools {
    private let program: String
    private let runner: ToolRunner

    /// - Parameter memberBinary: Nil for the `etcd-member` next to this executable.
    package init(memberBinary: String?) throws(OperatorError) {
        program = memberProgramPath(memberBinary)
        runner = ToolRunner(events: try FileEvents())
    }

    package func rewind(
        _ base: String,
        _ deltas: String,
        to revision: Int64,
        compacts: Bool,
        as output: String
    ) async throws(OperatorError) {
        let arguments =
            ["snapshot", "at", base, deltas, "--revision", "\(revision)", "--output", output]
            + (compacts ? ["--compact"] : [])
        _ = try await runner.run(program, arguments, log: output + ".log")
    }

    package func revokeLeases(
        in base: String,
        raisingTo revision: Int64,
        as output: String
    ) async throws(OperatorError) {
        let arguments = [
            "snapshot", "at", base, "--revoke-leases-at=\(revision)", "--output", output,
        ]
        _ = try await runner.run(program, arguments, log: output + ".log")
    }

    package func extractUsers(from path: String, as output: String) async throws(OperatorError) {
        let arguments = ["snapshot", "users", path, "--output", output]
        _ = try await runner.run(program, arguments, log: output + ".log")
    }

    /// Writes a snapshot from a copy of a data directory, which it changes.
    package func salvage(_ copy: String, as output: String) async throws(OperatorError) {
        let arguments = ["snapshot", "salvage", "--data-dir", copy, "--output", output]
        _ = try await runner.run(program, arguments, log: output + ".log")
    }

    /// Writes a snapshot without history and alarms, if it has an alarm or exceeds `limit` bytes.
    package func compact(_ path: String, above limit: Int64, as output: String)
        async throws(OperatorError)
    {
        let arguments = ["snapshot", "compact", path, "--above=\(limit)", "--output", output]
        _ = try await runner.run(program, arguments, log: output + ".log")
    }

    /// Returns a file that holds the key's value, followed by a newline.
    package func value(
        of key: String,
        in path: String
    ) async throws(OperatorError) -> any DiskFile {
        do throws(OperatorError) {
            // A key may look like a flag.
            return try await output(of: ["snapshot", "get", "--", path, key], beside: path)
        } catch {
            guard error.code == .process, error.what.contains(MemberWords.missingKey) else {
                throw error
            }
            throw OperatorError(.notFound, "key \(key) not found in the snapshot")
        }
    }

    package func creations(in path: String) async throws(OperatorError) -> any DiskFile {
        try await output(of: ["snapshot", "get", "--creations", path, ""], beside: path)
    }

    package func difference(
        _ old: ComparedFiles,
        _ new: ComparedFiles,
        in spans: [KeySpan],
        asJSON: Bool
    ) async throws(OperatorError) -> any DiskFile {
        let ranges = spans.map { span in
            "\(Data(span.start).base64EncodedString()):\(Data(span.rangeEnd).base64EncodedString())"
        }
        var arguments = [
            "snapshot", "diff", old.path, new.path, "--ranges=\(ranges.joined(separator: ","))",
            "--scratch=\(new.path).values", "--write-out", asJSON ? "json" : "simple",
        ]
        for (side, files) in [("old", old), ("new", new)] {
            if let deltas = files.deltas { arguments.append("--\(side)-deltas=\(deltas)") }
            if let last = files.revision { arguments.append("--\(side)-revision=\(last)") }
        }
        if old.isVerified, new.isVerified { arguments.append("--skip-hash-check") }
        return try await output(of: arguments, beside: new.path)
    }

    /// Returns a file with the output of `snapshot usage` as JSON.
    package func usage(
        of path: String,
        _ options: [String]
    ) async throws(OperatorError) -> any DiskFile {
        try await output(
            of: ["snapshot", "usage", path, "--write-out=json"] + options,
            beside: path
        )
    }

    private func output(
        of arguments: [String],
        beside path: String
    ) async throws(OperatorError) -> any DiskFile {
        _ = try await runner.run(program, arguments, log: path + ".out")
        return try onDisk { () throws(DiskError) in
            try FileDisk().open(path + ".out", .read)
        }
    }

    package func facts(of path: String) async throws(OperatorError) -> SnapshotFacts {
        let arguments = ["hashkv", path, "--write-out", "json"]
        let output = try await runner.run(program, arguments, log: path + ".log")
        return try toolResult(SnapshotFacts.self, in: output, failure: "cannot read the snapshot")
    }
}
