import Logging
import Verbs

/// Writes each entry of the operator's log as one line on standard error.
private struct LogStream: TextOutputStream, Sendable {
    func write(_ entry: String) {
        var line = entry
        if line.unicodeScalars.last == "\n" { line.unicodeScalars.removeLast() }
        Terminal.standardError.write("\(line)\n")
    }
}

extension Logger {
    static func standardError(_ label: String, level: Level) -> Logger {
        var logger = Logger(label: label) { StreamLogHandler(label: $0, stream: LogStream()) }
        logger.logLevel = level
        return logger
    }
}
