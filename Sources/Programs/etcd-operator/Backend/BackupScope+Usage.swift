import Adapters
import BackupJobs
import ClusterAPI
import DiskIO
import FoundationEssentials
import Verbs

extension BackupScope {
    func showUsage(of moment: String, _ options: UsageOptions) async throws {
        let snapshot = try await inspected(moment)
        let file = try await produce { folder, line in
            try await snapshot.usage(options.counting, in: folder) { line.show($0) }
        }
        defer { file.close() }
        let lines = try file.read(at: 0, count: Int(try file.size())).split(separator: 0x0A)
        let shown = lines.prefix(options.limit == 0 ? .max : Int(options.limit))
        let rows = try shown.map { try JSON.decode(PrefixUsage.self, from: $0) }
        if rows.isEmpty, options.output.isTable {
            Terminal.standardError.write("No keys found\n")
            return
        }
        Terminal.standardOutput.write(options.output.text(of: rows, asList: true))
        if shown.count < lines.count {
            let rest = lines.count - shown.count
            Terminal.standardError.write("note: \(rest) more; --limit 0 lists all\n")
        }
    }
}

/// A line of `etcd-member snapshot usage -w json`.
private struct PrefixUsage: Decodable, Printable {
    let prefix: Data
    let keys: Int64
    let liveBytes: Int64
    let historyBytes: Int64
    let recentWrites: Int64

    static func headings(wide: Bool) -> [String] {
        ["PREFIX", "KEYS", "LIVE", "HISTORY", "WRITES"]
    }

    func cells(wide: Bool) -> [String] {
        let sizes = [liveBytes, historyBytes].map(sizeCell)
        let name = prefix.isEmpty ? "(none)" : String(escapingInvalid: Array(prefix))
        return [name, "\(keys)"] + sizes + ["\(recentWrites)"]
    }

    var namespace: String { "" }

    var reference: String { String(decoding: prefix, as: UTF8.self) }

    var tree: FieldTree {
        .map([
            "prefix": .text(reference), "keys": FieldTree(.integer(keys)),
            "liveBytes": FieldTree(.integer(liveBytes)),
            "historyBytes": FieldTree(.integer(historyBytes)),
            "recentWrites": FieldTree(.integer(recentWrites)),
        ])
    }
}
