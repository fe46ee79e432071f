import Planning
import Testing

/// The last log lines of etcd 3.5.7 and later.
@Suite struct EtcdExitMessageTests {
    private static let badLength = "unexpected EOF: [wal] max entry size limit exceeded"

    private static func line(_ level: String, _ message: String, _ error: String) -> String {
        #"{"level":"\#(level)","msg":"\#(message)","error":"\#(error)"}"#
    }

    @Test(arguments: [
        #"{"level":"warn","msg":"failed to verify flags","error":"--election-timeout is too low"}"#,
        #"invalid value "1Gi" for flag -quota-backend-bytes: parse error"#,
        #"invalid boolean value "on" for -experimental-initial-corrupt-check: parse error"#,
    ])
    func `a rejected flag value is a configuration error`(line: String) {
        #expect(ExitCause(.code(2), log: line).summary == "rejected its configuration")
    }

    @Test func `an unreadable WAL is corruption`() {
        let unreadable = "failed to read WAL, cannot be repaired"
        let gap = "wal: file sequence numbers (starting from 0) do not increase continuously"
        let lines = [
            Self.line("fatal", unreadable, Self.badLength),
            Self.line("fatal", "discovery failed", gap),
            Self.line("fatal", "discovery failed", "proto:\u{A0}cannot parse invalid wire-format"),
        ]
        for line in lines {
            #expect(ExitCause(.code(1), log: line).saysDataIsLost, "\(line)")
        }
    }

    @Test func `a torn write that cannot be repaired on a full disk is not corruption`() {
        let lines = [
            Self.line("warn", "failed to copy", "write 0.wal.broken: no space left on device"),
            Self.line("fatal", "failed to repair WAL", Self.badLength),
        ]
        let cause = ExitCause(.code(1), log: lines.joined(separator: "\n"))
        #expect(cause.summary == "ran out of disk space")
    }
}
