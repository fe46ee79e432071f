import Adapters
import BackupJobs
import ClusterAPI
import DiskIO
import Dispatch
import FoundationEssentials
import Libc
import Verbs

extension BackupScope {
    func log(_ query: KeyLogQuery) throws {
        let line = StatusLine()
        defer { line.end() }
        line.show("listing the delta log")
        let log = try KeyLog(of: try name, try spec, try directory())
        let key = Array(query.key.utf8)
        let keys = query.prefix ? KeySpan(prefix: key) : KeySpan(key: key, rangeEnd: [])
        var table = Table(["TIME", "TIMELINE", "REVISION", "CHANGE", "KEY", "VALUE"])
        var isEmpty = true
        try log.read(keys, since: query.age.start, tell: line.show) { entry in
            line.end()
            switch entry {
            case .note(let text): Terminal.standardError.write("note: \(text)\n")
            case .changes(let changes):
                isEmpty = false
                var bytes: [UInt8] = []
                if query.asJSON {
                    for change in changes { bytes += JSON.encode(change, pretty: false) + [0x0A] }
                } else {
                    for change in changes { table.add(change.cells) }
                    bytes = Terminal.standardOutput.rendered(table.take())
                }
                guard Terminal.standardOutput.write(bytes: bytes) else {
                    throw CommandFailure(.failed, "cannot write to standard output")
                }
            }
        }
        line.end()
        if isEmpty {
            let hint = query.prefix ? "" : "; for the keys that start with it, add --prefix"
            Terminal.standardError.write("No changes of \(query.key) in the delta log\(hint)\n")
        }
        if !query.asJSON, let time = log.savedUpTo {
            Terminal.standardError.write("saved up to \(time)\n")
        }
    }

    func serve(_ moment: String, isAttached: Bool) async throws {
        let (snapshot, server, line) = (try await inspected(moment), SnapshotServer(), StatusLine())
        defer { line.end() }
        if isAttached { terminateWhenInputCloses() }
        try await withTemporaryDirectory { folder in
            defer { server.stop() }
            let endpoint = try await server.start(snapshot, in: folder, tell: line.show)
            line.end()
            var served = ServedSnapshot(
                url: endpoint.url,
                revision: endpoint.revision,
                authority: endpoint.authority,
                identity: endpoint.identity
            )
            if isAttached {
                for path in [\ServedSnapshot.authority, \.identity] {
                    let pem = try FileDisk().read(served[keyPath: path])
                    served[keyPath: path] = String(decoding: pem, as: UTF8.self)
                }
                Terminal.standardOutput.write(bytes: JSON.encode(served, pretty: false) + [0x0A])
            } else {
                served.announce()
            }
            try await server.wait(in: folder)
        } whenInterrupted: {
            server.stop()
        }
    }
}

/// Ends a command in a work Pod once the plugin has exited, was killed or has lost its connection.
func terminateWhenInputCloses() {
    DispatchQueue(label: "input").async {
        _ = Terminal.contents(of: 0, atMost: .max)
        _ = kill(getpid(), SIGTERM)
    }
}

extension KeyLog.Change {
    private static let shownBytes = 60

    fileprivate var cells: [String] {
        var shown = value.map { Self.text($0.prefix(Self.shownBytes)) } ?? ""
        if let value, value.count > Self.shownBytes { shown += "... (\(value.count) bytes)" }
        return ["\(time)", timeline, "\(revision)", change.rawValue, Self.text(key), shown]
    }

    private static func text(_ bytes: Data) -> String { String(escapingInvalid: Array(bytes)) }
}
