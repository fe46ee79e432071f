import Adapters
package import ClusterAPI
import ClusterModel
package import Controller
import Cryptography
package import DiskIO
import Encoding
import Libc
import Synchronization

extension BinaryStore {
    /// Searches PATH for a binary that is named without a directory.
    package func path(of engine: ClusterSpec.Engine) -> String {
        switch engine {
        case .embedded: embeddedPath
        case .etcd(_, let binary, _): findProgram(binary) ?? binary
        }
    }
}

/// Finds member binaries and pins them. Members run the operator's own copy, so a package upgrade
/// does not change which binary a restart runs (safety rule 35, inert upgrades).
package final class MemberProgram: BinaryStore {
    private let folder: String
    private let disk: any Disk
    /// The path of the embedded member's binary, which may not exist.
    package let embeddedPath: String
    /// Cached SHA-256 hashes, keyed by path and file status so that a changed file is hashed again.
    private let known = Mutex<[File: String]>([:])
    /// Serializes copies, because clusters pin concurrently. A caller whose copy already exists
    /// does not take this lock, since a copy may block on a hung network file system.
    private let copyLock = Mutex(())
    /// Cached output of `--version`.
    private let versions = Mutex<[File: [String: String]]>([:])
    /// Each binary's last failure to run `--version`, and when it happened.
    private let versionFailures = Mutex<[File: (error: OperatorError, at: Duration)]>([:])
    private let runner: ToolRunner

    private struct File: Hashable {
        let path: String
        let status: FileStatus
    }

    /// - Parameter embedded: The embedded member's binary; nil for the `etcd-member` next to this
    ///   executable.
    package init(folder: String, embedded: String?, on disk: any Disk, events: FileEvents) {
        self.folder = folder
        runner = ToolRunner(events: events)
        // Resolve the path now, because an upgrade may replace this executable later.
        embeddedPath = memberProgramPath(embedded)
        self.disk = disk
    }

    package func version(of source: String) async throws(OperatorError) -> EtcdVersion {
        let text = try await versionFields(of: source)["etcd Version"]
        guard let version = text.flatMap({ EtcdVersion($0) }) else {
            throw OperatorError(
                .binaryMissing,
                "the binary does not report an etcd version with --version",
                at: source,
                remedy: "correct spec.engine.etcd.binary"
            )
        }
        return version
    }

    package func release(of pinned: PinnedBinary) async -> MemberRelease? {
        // A start reports a copy that is lost, corrupt or cannot be run.
        guard (try? isIntact(pinned)) == true,
            let fields = try? await versionFields(of: "\(folder)/\(pinned.program)"),
            fields["Implementation"]?.hasPrefix("etcd-member") == true
        else { return nil }
        return fields["Release"].flatMap { MemberRelease($0) } ?? .unreported
    }

    /// The `name: value` lines of `--version`. They are cached until the file changes.
    private func versionFields(of source: String) async throws(OperatorError) -> [String: String] {
        try checkAccess(source)
        let file: File
        do throws(DiskError) {
            guard let status = try disk.status(source) else {
                throw DiskError(errno: ENOENT, "execute", source)
            }
            file = File(path: source, status: status)
        } catch {
            throw OperatorError(state: error)
        }
        if let fields = versions.withLock({ $0[file] }) { return fields }
        if let known = versionFailures.withLock({ $0[file] }),
            monotonicNow() - known.at < .seconds(60)
        {
            throw known.error
        }
        let output: String
        do throws(OperatorError) {
            output = try await runner.answer(of: source, ["--version"], within: .seconds(10))
        } catch {
            // Cache the failure, because an immediate retry would block for just as long.
            versionFailures.withLock { $0[file] = (error, monotonicNow()) }
            throw error
        }
        var fields: [String: String] = [:]
        for line in output.split(whereSeparator: \.isNewline) {
            let parts = line.split(separator: ": ", maxSplits: 1).map(String.init)
            if parts.count == 2 { fields[parts[0]] = parts[1] }
        }
        versions.withLock { [fields] in $0[file] = fields }
        return fields
    }

    private func checkAccess(_ source: String) throws(OperatorError) {
        guard source.contains("/") else {
            throw OperatorError(
                .binaryMissing,
                "cannot find the member binary in PATH (\(environment("PATH") ?? "not set"))",
                at: source,
                remedy: "install it, or set spec.engine.etcd.binary to its full path"
            )
        }
        guard unsafe access(source, X_OK) == 0 else {
            throw OperatorError(
                .binaryMissing,
                "cannot execute the member binary: \(systemMessage(errno))",
                at: source,
                remedy: source.hasSuffix("/etcd-member")
                    ? "build it, or pass its path with --member-binary"
                    : "install it, or correct spec.engine.etcd.binary"
            )
        }
    }

    /// Copies the binary, unless an intact copy already exists.
    package func pin(_ source: String) throws(OperatorError) -> PinnedBinary {
        try checkAccess(source)
        return try onDisk { () throws(DiskError) in
            guard let status = try disk.status(source), !status.isDirectory else {
                throw DiskError(.other, "execute", source, reason: "is a directory")
            }
            let pinned = pinnedBinary(try sum(source, status), source)
            return try isIntact(pinned) ? pinned : try copy(source, status)
        }
    }

    package func path(
        of pinned: PinnedBinary,
        from source: String
    ) throws(OperatorError) -> String {
        let path = "\(folder)/\(pinned.program)"
        do throws(DiskError) {
            if try isIntact(pinned) { return path }
            if let status = try disk.status(source), !status.isDirectory,
                try sum(source, status) == pinned.sha256, try copy(source, status) == pinned
            {
                return path
            }
        } catch {
            throw OperatorError(state: error)
        }
        throw OperatorError(
            .binaryMissing,
            "the pinned copy of the member binary is missing or corrupt, and \(source) is no "
                + "longer the same binary",
            at: path,
            remedy: "put the binary with SHA-256 \(pinned.sha256) at this path, or switch to the "
                + "installed one with `etcd-operator rollout restart`"
        )
    }

    private func pinnedBinary(_ sum: String, _ source: String) -> PinnedBinary {
        let name = source.lastComponent
        return PinnedBinary(program: "\(name)-\(sum.prefix(16))/\(name)", sha256: sum)
    }

    private func isIntact(_ pinned: PinnedBinary) throws(DiskError) -> Bool {
        let path = "\(folder)/\(pinned.program)"
        guard let status = try disk.status(path), !status.isDirectory else { return false }
        return try sum(path, status) == pinned.sha256
    }

    private func copy(_ source: String, _ status: FileStatus) throws(DiskError) -> PinnedBinary {
        try copyLock.withLock { _ throws(DiskError) in
            // Another caller may have made the copy while this one waited for the lock.
            let pinned = pinnedBinary(try sum(source, status), source)
            return try isIntact(pinned) ? pinned : try makeCopy(source, status)
        }
    }

    /// Names the copy after its own hash, never the source's, since the source may change
    /// meanwhile.
    private func makeCopy(
        _ source: String,
        _ status: FileStatus
    ) throws(DiskError) -> PinnedBinary {
        try disk.createDirectory(folder)
        let temporary = "\(folder)/\(source.lastComponent).tmp"
        if try disk.status(temporary) != nil { try disk.remove(temporary) }
        let from = try disk.open(source, .read)
        defer { from.close() }
        let to = try disk.open(temporary, .create, permissions: 0o755)
        defer { to.close() }
        try to.fill(from: from)
        try to.sync()
        // A binary that is open for writing cannot be executed.
        to.close()
        guard try disk.status(source) == status else {
            throw DiskError(.other, "copy", source, reason: "the file changed while being copied")
        }
        let pinned = pinnedBinary(try sha256(temporary), source)
        let path = "\(folder)/\(pinned.program)"
        try disk.createDirectory(path.parent)
        try disk.rename(temporary, to: path)
        try disk.syncDirectory(path.parent)
        if let status = try disk.status(path) {
            known.withLock { $0[File(path: path, status: status)] = pinned.sha256 }
        }
        return pinned
    }

    private func sum(_ path: String, _ status: FileStatus) throws(DiskError) -> String {
        let file = File(path: path, status: status)
        if let sum = known.withLock({ $0[file] }) { return sum }
        let sum = try sha256(path)
        known.withLock { $0[file] = sum }
        return sum
    }

    private func sha256(_ path: String) throws(DiskError) -> String {
        let file = try disk.open(path, .read)
        defer { file.close() }
        var hasher = SHA256()
        var offset: Int64 = 0
        while true {
            let piece = try file.read(at: offset, count: 1 << 20)
            if piece.isEmpty { break }
            hasher.update(data: piece)
            offset += Int64(piece.count)
        }
        return hexadecimal(hasher.finalize())
    }
}
