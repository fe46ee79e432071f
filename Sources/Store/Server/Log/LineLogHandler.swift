package import Logging
import Member

/// Writes each event as one line, with one system call per destination, so that lines of several
/// threads never mix. JSON lines have the keys of etcd's log (`level`, `ts`, `caller`, `msg`), then
/// the metadata sorted by key.
package struct LineLogHandler: LogHandler {
    package var metadata: Logger.Metadata = [:]
    package var metadataProvider: Logger.MetadataProvider?
    package var logLevel: Logger.Level
    private let asJSON: Bool
    private let sink: LogSink

    package init(level: Logger.Level, asJSON: Bool, sink: LogSink = LogSink()) {
        logLevel = level
        self.asJSON = asJSON
        self.sink = sink
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        let all = metadata.merging(event.metadata ?? [:]) { _, own in own }
        let time = WallClock.text(milliseconds: WallClock.milliseconds())
        let (line, level) = (Self.line(event, all, time: time, asJSON: asJSON), event.level)
        write(bytes: line.utf8.count, level: level) { [line] }
    }

    /// Queues lines to be formatted on the log thread.
    func write(
        lines count: Int = 1,
        bytes: Int,
        level: Logger.Level,
        _ lines: @escaping @Sendable () -> [String]
    ) {
        guard let queue = sink.queue else { return sink.write(lines(), level: level) }
        queue.add(lines: count, bytes: bytes) { [sink, asJSON] dropped in
            if dropped > 0 {
                let notice = LogEvent(
                    level: .warning,
                    message: "dropped log lines, because the log could not be written fast enough",
                    metadata: nil,
                    source: nil,
                    file: #fileID,
                    function: #function,
                    line: #line
                )
                let time = WallClock.text(milliseconds: WallClock.milliseconds())
                let text = Self.line(notice, ["lines": "\(dropped)"], time: time, asJSON: asJSON)
                sink.write([text], level: .warning)
            }
            sink.write(lines(), level: level)
        }
    }

    func write(_ writes: [LoggedWrite]) {
        let now = WallClock.milliseconds()
        // In parts, so that the queue can drop some of a lease's million keys.
        for start in stride(from: 0, to: writes.count, by: 256) {
            let part = Array(writes[start...].prefix(256))
            write(lines: part.count, bytes: part.reduce(0) { $0 + $1.size }, level: .info) {
                let time = WallClock.text(milliseconds: now)
                return part.map { $0.line(at: time) }
            }
        }
    }

    static func line(
        _ event: LogEvent,
        _ metadata: Logger.Metadata,
        time: String,
        asJSON: Bool
    ) -> String {
        let fields = metadata.sorted { $0.key < $1.key }
        var line = ""
        if asJSON {
            line = "{\"level\":\"\(name(of: event.level))\",\"ts\":\"\(time)\",\"caller\":"
            line += JSONText.string("\(event.file):\(event.line)") + ",\"msg\":"
            line += JSONText.string(event.message.description)
            for (key, value) in fields {
                line += "," + JSONText.string(key) + ":" + JSONText.string(value.description)
            }
            line += "}\n"
        } else {
            line = "\(time) \(name(of: event.level)) \(event.message)"
            for (key, value) in fields { line += " \(key)=\(value)" }
            line += "\n"
        }
        return line
    }

    package static func level(named name: String) throws(Fatal) -> Logger.Level {
        switch name.lowercased() {
        case "debug": return .debug
        case "info", "": return .info
        case "warn": return .warning
        case "error": return .error
        case "dpanic", "panic", "fatal": return .critical
        default:
            throw Fatal(
                .configuration,
                "invalid value \"\(name)\" for flag -log-level",
                remedy: "expected one of debug, info, warn, error, panic, fatal"
            )
        }
    }

    private static func name(of level: Logger.Level) -> String {
        switch level {
        case .trace, .debug: "debug"
        case .info, .notice: "info"
        case .warning: "warn"
        case .error: "error"
        case .critical: "fatal"
        }
    }
}
