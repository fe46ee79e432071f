import DiskIO
import Libc
import MachineOperator
import ProcessesAndFiles
import Verbs

/// A file or standard input from which a spec is read.
struct SpecSource {
    /// Larger than any valid spec.
    private static let maxBytes = 2 << 20

    let path: String

    /// A file that the operator has named.
    init(path: String) { self.path = path }

    /// A file that the user has named.
    init(named path: String) {
        Sudo.noteNamed(path)
        self.path = path
    }

    /// The file itself, or the specs of a directory in order of name. A directory without specs is
    /// an error unless `orNone`. Skipped entries are reported on standard error unless `quietly`.
    static func files(at path: String, orNone: Bool = false, quietly: Bool = false) throws
        -> [SpecSource]
    {
        if path == "-" { return [SpecSource(path: path)] }
        do {
            let status = try Sudo.asRoot { () throws(DiskError) in try FileDisk().status(path) }
            guard let status else {
                throw CommandFailure(.notFound, "\(path): no such file or directory")
            }
            guard status.isDirectory else { return [SpecSource(named: path)] }
            let names = try Sudo.asRoot { () throws(DiskError) in try FileDisk().list(path) }
            var notes = SpecFile.skipNotes(for: names, in: path)
            var sources: [SpecSource] = []
            for name in names where SpecFile.isSpec(name) {
                let source = SpecSource(named: path + (path.hasSuffix("/") ? "" : "/") + name)
                if let reason = source.skipReason {
                    notes.append(SpecFile.skipNote(source.path, because: reason))
                } else {
                    sources.append(source)
                }
            }
            for note in notes where !quietly { Terminal.standardError.write(note + "\n") }
            guard orNone || !sources.isEmpty else {
                throw CommandFailure(
                    .failed,
                    "\(path): directory has no \(SpecFile.patterns) specs"
                )
            }
            return sources
        } catch let error as DiskError {
            throw CommandFailure(.failed, "cannot read \(path): \(error.reason)")
        }
    }

    /// Why this file is not read as a spec when it is found in a directory.
    private var skipReason: String? {
        if SpecFile.isPrimary(path) { return nil }
        do {
            return try parse().isUnrelated ? "not a Kubernetes manifest" : nil
        } catch {
            return "\(error)"
        }
    }

    func parse() throws -> SpecFile { SpecFile(path: path, bytes: try read()) }

    /// Reads until EOF, because the size of a pipe such as `<(helm template .)` is not known in
    /// advance.
    func read() throws -> [UInt8] {
        let descriptor =
            path == "-" ? 0 : Sudo.accessing(path) { unsafe open(path, O_RDONLY | O_CLOEXEC) }
        defer { if descriptor > 0 { close(descriptor) } }
        guard descriptor >= 0,
            let bytes = Terminal.contents(of: descriptor, atMost: SpecSource.maxBytes + 1)
        else { throw CommandFailure(.failed, "cannot read \(path): \(systemMessage(errno))") }
        guard bytes.count <= SpecSource.maxBytes else {
            throw CommandFailure(.failed, "\(path) is larger than \(SpecSource.maxBytes) bytes")
        }
        return bytes
    }
}
