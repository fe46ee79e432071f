import ClusterAPI
import Cryptography
import DiskIO
import Verbs

extension KubernetesBackups {
    func workPath(of path: String) -> String { path + ".part" }

    func exportToStandardOutput(_ moment: String, withBump _: Bool) throws -> RevisionBump {
        try download(moment, from: try shell()) { bytes, _ in
            guard Terminal.standardOutput.write(bytes: bytes) else {
                throw CommandFailure(.failed, "cannot write to standard output")
            }
        }
    }

    func export(_ moment: String, to path: String) throws -> (name: String, bump: RevisionBump) {
        let (disk, partial) = (FileDisk(), workPath(of: path))
        let shell = try shell()
        let file = try disk.open(partial, .create)
        defer { file.close() }
        removeWhenInterrupted([partial])
        do {
            let bump = try download(moment, from: shell) { try file.write($0, at: $1) }
            try file.sync()
            try disk.rename(partial, to: path)
            return (moment, bump)
        } catch {
            try disk.remove(partial)
            throw error
        }
    }

    /// `kubectl exec` can drop the end of a stream and still succeed, so this checks the SHA-256
    /// that ends every snapshot.
    private func download(
        _ moment: String,
        from shell: WorkPodShell,
        to sink: (_ bytes: [UInt8], _ offset: Int64) throws -> Void
    ) throws -> RevisionBump {
        let verb = ["backup", "export"]
        let child = try shell.start(verb, [moment, "-", RevisionBump.flag], showsProgress: true)
        let headerSize = RevisionBump.headerSize
        var header: [UInt8] = []
        let line = StatusLine()
        defer { line.end() }
        var hasher = SHA256()
        var tail: [UInt8] = []
        var size: Int64 = 0
        do {
            while let received = try child.read() {
                let part = Array(received.dropFirst(headerSize - header.count))
                header += received.prefix(headerSize - header.count)
                if part.isEmpty { continue }
                try sink(part, size)
                size += Int64(part.count)
                tail += part
                hasher.update(data: Array(tail.dropLast(32)))
                tail = Array(tail.suffix(32))
                line.show("downloaded \(Quantity(bytes: size).rounded)")
            }
        } catch {
            child.terminate()
            throw error
        }
        line.end()
        let code = try child.finish().code
        try shell.check(code, of: verb)
        guard Array(hasher.finalize()) == tail else {
            throw CommandFailure(
                .failed,
                "the download is incomplete or damaged",
                remedy: "try again"
            )
        }
        return RevisionBump(header: header)
    }
}
