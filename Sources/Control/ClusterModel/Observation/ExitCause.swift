import ClusterAPI

/// Why a process exited (safety rule 15). Only `corruption` says anything about the data.
package enum ExitCause: Hashable, Sendable, Codable {
    /// It exited by itself with code 0.
    case clean
    /// The operator stopped it.
    case stopped
    case configuration(String)
    case binaryMissing(String)
    case portInUse(String)
    case dataLocked(String)
    case outOfMemory(String)
    case noSpace(String)
    case corruption(String)
    /// A disk error, or no permission to use the directory.
    case diskFailure(String)
    /// The data belongs to another member, or the cluster rejects this member.
    case refused(String)
    case signal(Int32)
    /// It exited with this code, and its log names no known cause. A negative code means that the
    /// process could not be spawned.
    case failed(code: Int32, lastWords: String)
    /// It was not this operator's child process, so only its last log line is known.
    case unseen(lastWords: String)
}

/// A process's exit status, as reported to its parent.
package enum ExitStatus: Hashable, Sendable {
    case code(Int32)
    case signal(Int32)
    /// Unknown, because the parent was an earlier operator process.
    case unseen
}

extension ExitCause {
    /// Derives the cause from the exit status and the end of the member's log.
    ///
    /// The log decides the cause only if the process exited by itself: the last lines of a killed
    /// process may be unrelated.
    package init(_ status: ExitStatus, log: some StringProtocol) {
        switch status {
        case .code(0): self = .clean
        case .signal(let number):
            // A Swift trap raises SIGILL or SIGTRAP. The code follows the shell's convention.
            let trap = log.split(whereSeparator: \.isNewline).last { $0.contains("Fatal error: ") }
            if let trap, [4, 5].contains(number) {
                self = .failed(code: 128 + number, lastWords: ExitCause.words(of: trap))
            } else {
                self = .signal(number)
            }
        case .unseen:
            // It may have been killed, so its last line is reported but not interpreted.
            let last = log.split(whereSeparator: \.isNewline).last.map { String($0) } ?? ""
            self = .unseen(lastWords: ExitCause.isRoutine(last) ? "" : ExitCause.words(of: last))
        case .code(let code):
            let lines = log.split(whereSeparator: \.isNewline).suffix(20).reversed()
            let panics = ExitCause.panics(in: log)
            let last = panics.first ?? lines.first ?? ""
            let lastWords = ExitCause.words(of: last)
            if let known = ExitCause.codes[code] {
                // A member whose disk has failed cannot log why it exits.
                self = known(ExitCause.isRoutine(last) ? "" : lastWords)
                return
            }
            // The write log quotes clients' keys.
            for line in lines + panics where !line.contains(#""msg":"write""#) {
                let text = line.lowercased()
                if let known = ExitCause.marks.first(where: { $0.0.contains(where: text.contains) })
                {
                    let cause = known.1(ExitCause.words(of: line))
                    // Routine log lines can quote clients' keys, which may contain any text.
                    if cause.saysDataIsLost, ExitCause.isRoutine(line) { continue }
                    self = cause
                    return
                }
            }
            self = .failed(code: code, lastWords: lastWords)
        }
    }

    /// Whether a JSON or text log line is below the error level.
    private static func isRoutine(_ line: some StringProtocol) -> Bool {
        let levels = ["debug", "info", "warn"].map { "\"level\":\"\($0)\"" }
        let ours = ["Z debug ", "Z info ", "Z warn "]
        return (levels + ours + [" D | ", " I | ", " N | ", " W | "]).contains { line.contains($0) }
    }

    /// The panic messages of a Go program. The stacks of all goroutines follow them in the log.
    private static func panics<Log: StringProtocol>(in log: Log) -> [Log.SubSequence] {
        // From 3.5 on, only the line from etcd's own logger has the cause.
        let beginnings = [#"{"level":"panic""#, "panic: ", "fatal error: "]
        return log.split(whereSeparator: \.isNewline)
            .filter { line in beginnings.contains { line.hasPrefix($0) } }
    }

    /// A log line without its timestamp, so that the same cause gives the same text. For etcd's
    /// JSON format, that is the `msg`, `error` and `panic` fields.
    static func words(of line: some StringProtocol) -> String {
        if line.hasPrefix("{") {
            let fields = ["msg", "error", "panic"].compactMap { field(named: $0, in: line) }
            if !fields.isEmpty { return String(fields.joined(separator: ": ").prefix(300)) }
        }
        let rest = line.split(separator: " ", omittingEmptySubsequences: false).drop { word in
            word.first?.isNumber == true && word.contains { "-:".contains($0) }
                && word.allSatisfy { $0.isNumber || "-:.,TZ+/".contains($0) }
        }
        return String(rest.joined(separator: " ").prefix(300))
    }

    private static func field(named name: String, in json: some StringProtocol) -> String? {
        let mark = "\"\(name)\":\""
        // Substring search without Foundation.
        guard let start = json.indices.first(where: { json[$0...].hasPrefix(mark) }) else {
            return nil
        }
        var text = ""
        var isEscaped = false
        for character in json[start...].dropFirst(mark.count) {
            if isEscaped {
                text.append(character == "n" || character == "t" ? " " : character)
                isEscaped = false
            } else if character == "\\" {
                isEscaped = true
            } else if character == "\"" {
                return text
            } else {
                text.append(character)
            }
        }
        return text
    }

    /// The exit codes of `etcd-member` (`ExitCode` in Server).
    private static let codes: [Int32: @Sendable (String) -> ExitCause] = [
        64: { .configuration($0) }, 65: { .corruption($0) }, 66: { .refused($0) },
        67: { .refused($0) }, 68: { .refused($0) }, 69: { .portInUse($0) },
        73: { .diskFailure($0) }, 74: { .diskFailure($0) }, 75: { .dataLocked($0) },
        76: { .noSpace($0) }, 77: { .refused($0) },
    ]

    /// Substrings of etcd's fatal log messages. The first match wins.
    private static let marks: [([String], @Sendable (String) -> ExitCause)] = [
        (["address already in use", "cannot assign requested address"], { .portInUse($0) }),
        (["no space left on device"], { .noSpace($0) }),
        (["cannot allocate memory", "out of memory"], { .outOfMemory($0) }),
        (["is corrupt", "corrupted"], { .corruption($0) }),
        // Unreadable WAL records. Protobuf errors do not say which file was read.
        (
            [
                "crc mismatch", "wal: slice bounds", "wal: max entry size limit exceeded",
                "etcdmain: proto: ",
                // Some builds of protobuf follow the colon with a no-break space.
                #""discovery failed","error":"proto:"#,
                // From 3.5.7 on, a bad record length counts as a torn write. It proves damage only
                // if it outlasts etcd's repair, which can also fail for lack of disk space.
                #"cannot be repaired","error":"unexpected eof"#,
            ],
            { .corruption($0) }
        ),
        // A WAL that lacks a segment, or its first record, which holds the member ID.
        (
            ["cannot use none as id", "wal: file not found", "wal: file sequence numbers"],
            { .corruption($0) }
        ),
        // An invalid database, or one that is older than the WAL's last snapshot.
        (
            ["invalid database", "file size too small", "snap: snapshot file doesn't exist"],
            { .corruption($0) }
        ),
        // Errors from bbolt for corrupt pages, and from etcd for corrupt values.
        (
            [
                "failed to get all reachable pages", "invalid page type", "invalid freelist page",
                "but self identifies as", "already freed", "checksum error",
                "cannot unmarshal event", "failed to unmarshal mvccpb.keyvalue",
                "cannot unmarshal lease", "failed to unmarshal lease",
            ],
            { .corruption($0) }
        ),
        (
            ["locked by another process", "cannot acquire lock", "file already locked"],
            { .dataLocked($0) }
        ),
        (
            [
                "flag provided but not defined", "unknown option", "unexpected argument",
                "error verifying flags", "failed to verify flags", #"" for flag -"#,
                "invalid boolean value", "not supported", "couldn't find local name",
            ],
            { .configuration($0) }
        ),
    ]

    package var saysDataIsLost: Bool {
        if case .corruption = self { true } else { false }
    }

    /// The disk failed or turned read-only, so a member on another disk would not be affected.
    package var blamesDisk: Bool {
        let text = words.lowercased()
        return text.contains("input/output error") || text.contains("read-only file system")
    }

    /// etcd 3.7 panics like this when it replays a v2 request that 3.5 wrote to the WAL.
    package var saysEntryIsUnreadable: Bool {
        words.hasPrefix("execute job failed: unmarshal should never fail")
    }

    /// 0.6.0 says this of a database that a later release has converted.
    package var saysDataIsConverted: Bool {
        guard case .refused(let words) = self else { return false }
        return words.contains("the format of another version of LMDB")
    }

    /// The database is unchanged, so the previous release can still run on it.
    package var saysConversionLacksRoom: Bool {
        guard case .noSpace(let words) = self else { return false }
        return words.contains("cannot convert the database")
    }

    /// The member's peers reported that it was removed from the cluster.
    package var saysItWasRemoved: Bool { words.contains("removed from the cluster") }
}

extension ExitCause: CustomStringConvertible {
    package var description: String {
        words.isEmpty ? summary : "\(summary): \(Quotation(words))"
    }

    /// The description without the process's own message.
    package var summary: String {
        switch self {
        case .clean: "exited with code 0"
        case .stopped: "was stopped"
        case .configuration: "rejected its configuration"
        case .binaryMissing: "could not be executed"
        case .portInUse: "could not listen on its address"
        case .dataLocked: "found its data directory locked"
        case .outOfMemory: "ran out of memory"
        case .noSpace: "ran out of disk space"
        case .corruption: "detected data corruption"
        case .diskFailure: "hit a disk or permission error"
        case .refused: "refused to run"
        case .signal(let number): "was killed by signal \(number)"
        case .failed(let code, _):
            code < 0 ? "could not be started" : "exited with code \(code)"
        case .unseen: "exited with an unknown status (started by an earlier operator process)"
        }
    }

    private var words: String {
        switch self {
        case .clean, .stopped, .signal: ""
        case .configuration(let words), .binaryMissing(let words), .portInUse(let words),
            .dataLocked(let words), .outOfMemory(let words), .noSpace(let words),
            .corruption(let words), .diskFailure(let words), .refused(let words),
            .failed(_, let words), .unseen(let words):
            words
        }
    }

    /// For conditions and events.
    package var reason: Reason {
        switch self {
        case .clean: .ended
        case .stopped: .memberStopped
        case .configuration: .configurationRefused
        case .binaryMissing: .binaryMissing
        case .portInUse: .portInUse
        case .dataLocked: .dataLocked
        case .outOfMemory: .outOfMemory
        case .noSpace: .noSpace
        case .corruption: .dataCorrupt
        case .diskFailure: .diskFailure
        case .refused: .startRefused
        case .signal: .killed
        case .failed: .failing
        case .unseen: .ended
        }
    }
}
