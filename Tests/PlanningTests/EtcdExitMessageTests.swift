import ClusterModel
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
    func `a member's exit over a rejected flag value is a configuration error`(line: String) {
        #expect(ExitCause(.code(2), log: line).summary == "rejected its configuration")
    }

    @Test func `an exit over an unreadable WAL is classified as corruption`() {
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

    /// Recorded from 3.6.14 and 3.7.1 with overwritten, truncated or deleted WALs and databases.
    @Test func `exits of etcd 3.6 and 3.7 over damaged data are classified as corruption`() {
        let lines = [
            Self.line(
                "fatal",
                "discovery failed",
                "walpb: crc mismatch: expected: 1bcf9a85 computed: 2e7970ab"
            ),
            Self.line(
                "fatal",
                "discovery failed",
                "proto: Record: illegal tag -1 (wire type 1945555039024054271)"
            ),
            "panic: cannot use none as id",
            Self.line("panic", "failed to open database", "invalid database"),
            Self.line("panic", "failed to open database", "file size too small 5000"),
            Self.line(
                "panic",
                "failed to recover v3 backend from snapshot",
                "failed to find database snapshot file (snap: snapshot file doesn't exist)"
            ),
            "panic: assertion failed: Page expected to be: 31, but self identifies as 0",
            Self.line("fatal", "failed to unmarshal mvccpb.KeyValue", "proto: illegal wireType 7"),
            Self.line(
                "fatal",
                "discovery failed",
                "proto:\u{A0}cannot parse invalid wire-format data"
            ),
            Self.line(
                "fatal",
                "failed to unmarshal mvccpb.KeyValue",
                "proto:\u{A0}cannot parse invalid wire-format data"
            ),
        ]
        for line in lines {
            #expect(ExitCause(.code(2), log: line).saysDataIsLost, "\(line)")
        }
    }

    @Test func `an etcd 3.7 panic while decoding a 3.5 Raft entry is a failure, not corruption`() {
        let panic = "unmarshal should never fail (proto: cannot parse invalid wire-format data)"
        let line = #"{"level":"panic","msg":"execute job failed","panic":"\#(panic)"}"#
        let cause = ExitCause(.code(2), log: line + "\npanic: \(panic) [recovered]")
        #expect(cause == .failed(code: 2, lastWords: "execute job failed: \(panic)"))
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
