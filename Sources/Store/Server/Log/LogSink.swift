import DiskIO
import Logging

/// The open destinations of the log.
package struct LogSink: Sendable {
    private var streams: [StandardStream] = []
    private var files: [LogFile] = []
    private var journal: String?
    /// Nil if lines are written at once.
    private(set) var queue: LogQueue?

    /// Writes to standard error.
    package init() {
        streams = [.error]
    }

    package init(_ outputs: [LogOutput]) throws(Fatal) {
        queue = LogQueue()
        do throws(DiskError) {
            for output in outputs {
                switch output {
                case .standardError: streams.append(.error)
                case .standardOutput: streams.append(.output)
                case .file(let path, let rotation):
                    files.append(try LogFile(path, rotation: rotation))
                case .journal(let socket):
                    guard try FileDisk().status(socket) != nil else {
                        throw DiskError(
                            .notFound,
                            "log to",
                            socket,
                            reason: "journald is not running"
                        )
                    }
                    journal = socket
                }
            }
        } catch {
            throw Fatal(.configuration, "\(error)", remedy: "correct --log-outputs")
        }
    }

    package func flush() { queue?.flush() }

    /// Whether a person who starts the member in a terminal sees none of the log.
    var writesOnlyFiles: Bool { streams.isEmpty && journal == nil }

    func write(_ lines: [String], level: Logger.Level) {
        let text = lines.joined()
        for stream in streams { stream.write(text) }
        for file in files { file.append(text) }
        guard let journal else { return }
        for line in lines where UnixDatagram.send(Self.journalEntry(line, level), to: journal) != 0
        {
            StandardStream.error.write(line)
        }
    }

    /// journald's native protocol. The message is prefixed by its length, so it may hold newlines.
    private static func journalEntry(_ line: String, _ level: Logger.Level) -> [UInt8] {
        let priority: Int =
            switch level {
            case .trace, .debug: 7
            case .info, .notice: 6
            case .warning: 4
            case .error: 3
            case .critical: 2
            }
        let message = Array(line.utf8.dropLast())
        var entry = Array("PRIORITY=\(priority)\nSYSLOG_IDENTIFIER=etcd-member\nMESSAGE\n".utf8)
        for byte in 0..<8 { entry.append(UInt8(truncatingIfNeeded: message.count >> (8 * byte))) }
        return entry + message + [UInt8(ascii: "\n")]
    }
}
