import BackupJobs
import ClusterAPI
import ProcessesAndFiles
import Verbs

extension BackupScope {
    func describe(file path: String) async throws {
        let found = try await FileSnapshot(path).check()
        let (facts, traits) = (found.facts, found.traits)
        let layout = Layout(width: Terminal.standardOutput.columns)
        let lines: [(String, String)] = [
            ("File", path),
            ("Revision", "\(facts.hashRevision)"),
            ("Compacted", facts.compactRevision < 0 ? "none" : "\(facts.compactRevision)"),
            ("HashKV", "\(facts.hash)"),
            ("Keys", "\(facts.keys)"),
            ("Leases", "\(facts.leases ?? 0)"),
            ("Authentication", traits.isAuthEnabled ? "enabled" : "disabled"),
            ("Storage version", traits.storageVersion?.line ?? "before 3.6"),
            ("Snapshot", Quantity(bytes: found.size).rounded),
            ("Checksum", found.hasChecksum ? "right" : "none"),
        ]
        Terminal.standardOutput.write(lines.map { layout.pair($0, $1) }.joined())
    }
}

extension FileSnapshot {
    /// Reads all of the file, and warns of what that cannot show.
    func check() async throws -> Findings {
        if let caveat { RestorePreflight.warn(caveat) }
        let line = StatusLine()
        defer { line.end() }
        let found = try await withTemporaryDirectory { try await check(in: $0) { line.show($0) } }
        line.end()
        if !found.hasChecksum {
            RestorePreflight.warn("\(name) has no checksum, so a changed value would not show")
        }
        return found
    }
}
