package import Controller
package import DiskIO
import StateFiles

/// What `etcd-member hashkv` says of a snapshot file.
package struct SnapshotFacts: Decodable, Sendable {
    package let hash: UInt32
    /// The last one that it holds.
    package let hashRevision: Int64
    package let compactRevision: Int64
    /// How many there are at that revision.
    package let keys: Int64

    package init(hash: UInt32, hashRevision: Int64, compactRevision: Int64, keys: Int64 = 0) {
        self.hash = hash
        self.hashRevision = hashRevision
        self.compactRevision = compactRevision
        self.keys = keys
    }
}

extension SnapshotFacts {
    /// What a snapshot file holds, which is read whole for that.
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

/// What is done with snapshot files. They may be of any size and from anybody.
package protocol SnapshotTools: Sendable {
    func facts(of path: String) async throws(OperatorError) -> SnapshotFacts

    /// Writes the snapshot that would have been taken at a revision.
    ///
    /// - Parameters:
    ///   - deltas: A folder of files with what has changed since the base, in the order of names;
    ///     an empty one where that has all.
    ///   - output: A file that does not exist.
    func rewind(
        _ base: String,
        _ deltas: String,
        to revision: Int64,
        as output: String
    ) async throws(OperatorError)
}

/// Has the embedded member do it, in a process of its own.
package struct SnapshotReader: SnapshotTools {
    private let program: String
    private let runner: ToolRunner

    /// - Parameter memberBinary: Nil: `etcd-member` beside this program.
    package init(memberBinary: String?) throws(OperatorError) {
        program = memberProgramPath(memberBinary)
        runner = ToolRunner(events: try FileEvents())
    }

    package func rewind(
        _ base: String,
        _ deltas: String,
        to revision: Int64,
        as output: String
    ) async throws(OperatorError) {
        let arguments =
            ["snapshot", "at", base, deltas, "--revision", "\(revision)", "--output", output]
        _ = try await runner.run(program, arguments, log: output + ".log")
    }

    /// A file with the value of a key, and the end of a line.
    package func value(
        of key: String,
        in path: String
    ) async throws(OperatorError) -> any DiskFile {
        do throws(OperatorError) {
            // A key may look like a flag.
            return try await output(of: ["snapshot", "get", "--", path, key], beside: path)
        } catch {
            guard error.code == .process, error.what.contains("there is no key") else {
                throw error
            }
            throw OperatorError(.notFound, "key \(key) not found in the snapshot")
        }
    }

    /// A file with the keys that are not the same in two files, a line for each.
    package func difference(
        _ old: String,
        _ new: String,
        prefix: String,
        asJSON: Bool
    ) async throws(OperatorError) -> any DiskFile {
        let format = asJSON ? "json" : "simple"
        let options = ["--prefix=\(prefix)", "--write-out", format]
        return try await output(of: ["snapshot", "diff", old, new] + options, beside: new)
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
        guard let line = output.split(separator: "\n").last(where: { $0.hasPrefix("{") }),
            let facts = try? JSON.decode(SnapshotFacts.self, from: Array(line.utf8))
        else { throw OperatorError(.process, "cannot read the snapshot: \(output.suffix(300))") }
        return facts
    }
}
