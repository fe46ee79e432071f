import Encoding

/// Reads lines of `NAME=VALUE`, with optional `export`, quotes and comments. Nothing is expanded,
/// and other lines are skipped.
func environmentVariables(in text: String) -> [String: String] {
    var values: [String: String] = [:]
    for line in text.split(whereSeparator: \.isNewline) {
        guard let sign = line.firstIndex(of: "=") else { continue }
        let words = line[..<sign].split(whereSeparator: \.isWhitespace).drop { $0 == "export" }
        guard let name = words.first, words.count == 1, !name.hasPrefix("#") else { continue }
        let value = trimmed(line[sign...].dropFirst())
        if let quote = value.first, quote == "\"" || quote == "'" {
            values[String(name)] = String(value.dropFirst().prefix { $0 != quote })
        } else {
            values[String(name)] = String(value.prefix { $0 != "#" })
        }
    }
    return values
}
