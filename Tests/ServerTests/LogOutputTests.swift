import DiskIO
import Glibc
import Logging
import Server
import TestKit
import Testing

/// `--log-outputs` and log rotation.
@Suite struct LogOutputTests {
    private let directory: ServerTests.TemporaryDirectory
    private let disk = FileDisk()

    init() throws {
        directory = try ServerTests.TemporaryDirectory()
    }

    private func outputs(_ arguments: [String]) throws -> [LogOutput] {
        let flags = try FlagParser(arguments: arguments, environment: [:])
        return try Settings(flags, workingDirectory: directory.path).logOutputs
    }

    private func log(to outputs: [LogOutput], _ body: (Logger) -> Void) throws {
        let sink = try LogSink(outputs)
        body(Logger(label: "test") { _ in LineLogHandler(level: .info, asJSON: true, sink: sink) })
        sink.flush()
    }

    private func text(of name: String) throws -> String {
        String(decoding: try disk.read("\(directory.path)/\(name)"), as: UTF8.self)
    }

    @Test func `logging to a full pipe drops lines instead of blocking`() async throws {
        let path = "\(directory.path)/pipe"
        try #require(unsafe mkfifo(path, 0o600) == 0)
        let pipe = unsafe open(path, O_RDWR | O_NONBLOCK)
        let sink = try LogSink(outputs(["--log-outputs=\(path)"]))
        let logger = Logger(label: "test") { _ in
            LineLogHandler(level: .info, asJSON: true, sink: sink)
        }
        for _ in 0..<100 { logger.info("\(String(repeating: "x", count: 100_000))") }
        // The next line that fits into the queue reports the dropped ones.
        var (text, bytes, buffer) = ("", [UInt8](), [UInt8](repeating: 0, count: 1 << 16))
        try await eventually("the dropped lines are reported", within: .seconds(60)) {
            logger.info("next")
            var readable = pollfd(fd: pipe, events: Int16(POLLIN), revents: 0)
            while unsafe poll(&readable, 1, 200) > 0 {
                let count = unsafe read(pipe, &buffer, buffer.count)
                bytes += buffer.prefix(max(0, count))
            }
            text = String(decoding: bytes.suffix(20_000), as: UTF8.self)
            return text.contains(#""msg":"next""#)
        }
        sink.flush()
        close(pipe)
        let count = try #require(text.firstMatch(of: /"lines":"(\d+)"/)?.1)
        #expect(try #require(Int(count)) >= 50)
    }

    @Test
    func `each log line is appended to every log file, and names its source location`() throws {
        let files = try outputs(["--log-outputs=a.log,b.log"])
        try log(to: files) { $0.info("first") }
        try log(to: files) { $0.info("second") }
        let lines = try text(of: "a.log").split(separator: "\n")
        #expect(lines.count == 2)
        #expect(lines.allSatisfy { $0.contains(#""caller":"ServerTests/LogOutputTests.swift:"#) })
        #expect(try text(of: "a.log") == text(of: "b.log"))
    }

    @Test(arguments: [
        ["--log-outputs=default,stdout"], ["--log-outputs=systemd/journal,a.log"],
        ["--enable-log-rotation"], ["--enable-log-rotation", "--log-outputs=a.log,b.log"],
        ["--enable-log-rotation", "--log-outputs=a.log", "--log-rotation-config-json={"],
        ["--log-outputs=missing/a.log"],
    ])
    func `unusable log outputs are configuration errors`(arguments: [String]) {
        let error = #expect(throws: Fatal.self) { try LogSink(outputs(arguments)) }
        #expect(error?.code == .configuration)
    }

    @Test func `a full log file is rotated, and surplus old files are deleted`() throws {
        let arguments = [
            "--log-outputs=etcd.log", "--enable-log-rotation",
            #"--log-rotation-config-json={"maxsize":1,"maxbackups":2,"compress":false}"#,
        ]
        let padding = String(repeating: "x", count: 600_000)
        try log(to: outputs(arguments)) { logger in
            for number in 0..<4 { logger.info("line \(number) \(padding)") }
        }
        let names = try disk.list(directory.path)
        try #require(names.count == 3 && names.last == "etcd.log")
        for (offset, name) in names.enumerated() {
            let start = try text(of: name).prefix(200)
            #expect(start.contains("line \(offset + 1) "))
        }
    }

    @Test
    func `log rotation's maxage expires only rotated log files that are older than the limit`()
        throws
    {
        let rotation = try LogRotation(json: #"{"maxage": 2}"#)
        let old = "etcd-1970-01-07T23-59-59.999.log"
        let names = [old, "etcd-1970-01-09T00-00-00.000.log", "etcd-0.log", "etcd.log"]
        let now: Int64 = 9 * 86_400_000
        #expect(rotation.expired(among: names, of: "/log/etcd.log", milliseconds: now) == [old])
    }

    @Test func `the systemd journal gets each log line with its priority`() throws {
        let path = directory.path + "/journal"
        let socket = try DatagramSocket(at: path)
        try log(to: [.journal(socket: path)]) { $0.warning("slow") }
        let entry = try #require(socket.next())
        #expect(entry.hasPrefix("PRIORITY=4\nSYSLOG_IDENTIFIER=etcd-member\nMESSAGE\n"))
        #expect(entry.hasSuffix("\"msg\":\"slow\"}\n"))
    }
}
