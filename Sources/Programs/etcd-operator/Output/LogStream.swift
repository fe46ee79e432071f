import Verbs

/// Writes each entry of the operator's log as one line on standard error.
struct LogStream: TextOutputStream, Sendable {
    func write(_ entry: String) {
        var line = entry
        if line.unicodeScalars.last == "\n" { line.unicodeScalars.removeLast() }
        Terminal.standardError.write("\(line)\n")
    }
}
