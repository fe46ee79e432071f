/// Cuts a message where it starts to quote text that the operator did not write.
///
/// The operator's own wording names no key, value or secret. But it quotes the last log line of a
/// member or tool, which can name a key; the error in a rejected spec, which can repeat a
/// misplaced password; and changed spec fields, including flags and environment variables.
package enum Redaction {
    package static let mark = "[withheld]"

    /// A clause with one of these is followed by a colon and a quotation.
    private static let introductions: [String] = [
        // `ExitCause.summary`
        "rejected its configuration", "could not be executed", "could not listen on its address",
        "found its data directory locked", "ran out of memory", "ran out of disk space",
        "detected data corruption", "hit a disk or permission error", "refused to run",
        "could not be started", "exited with",
        // Tools
        "cannot read the snapshot", "printed no result",
        // Specs
        "spec rejected", "still declares",
    ]

    /// These failures are followed by the operator's own error. Others may be followed by a tool's
    /// output.
    private static let ownFailures: [String] = ["the last attempt", "job backup "]

    package static func apply(to text: String) -> String {
        // In bytes, because a quotation that starts with a combining mark joins the separator.
        var bytes: [UInt8] = Array(text.utf8)
        var isCut = false
        let opening = bytes.firstIndex { $0 == UInt8(ascii: "{") || $0 == UInt8(ascii: "[") }
        if let opening, text.contains(" -> ") {
            // A `SpecDifference` of a map or list.
            bytes.removeSubrange(opening...)
            isCut = true
        }
        let separator: [UInt8] = Array(": ".utf8)
        let clauses: [ArraySlice<UInt8>] = bytes.split(
            separator: separator,
            omittingEmptySubsequences: false
        )
        var kept = ""
        for (index, part) in clauses.enumerated() {
            let clause = String(decoding: part, as: UTF8.self)
            kept += clause
            if index == clauses.count - 1 { break }
            kept += ": "
            if introducesQuotation(clause) { return kept + mark }
        }
        return isCut ? kept + mark : kept
    }

    /// Also covers a spec error that is a whole message, and so has no introduction.
    package static func message(_ text: String, reason: String?) -> String {
        reason == "SpecRejected" ? "spec rejected: \(mark)" : text
    }

    private static func introducesQuotation(_ clause: String) -> Bool {
        if introductions.contains(where: { clause.contains($0) }) { return true }
        return clause.hasSuffix(" failed") && !ownFailures.contains(where: { clause.contains($0) })
    }
}
