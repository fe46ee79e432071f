import KubernetesAPI
import StatusPage

/// Removes from a bug report whatever could hold an etcd key, a value or a secret.
enum ReportFilter {
    private static let mark = Object.string(Redaction.mark)

    /// Fields in which users write free text, or that quote a container's output.
    private static let withheldFields: Set<String> = [
        "value", "args", "command", "arguments", "extraArgs", "volumeAttributes", "options",
    ]

    /// The fields of a member's log line that are known to hold no client's data.
    private static let logFields: Set<String> = [
        "level", "ts", "caller", "logger", "msg", "name", "from", "to", "leader", "took", "version",
        "cluster-id", "member-id", "local-member-id", "remote-peer-id", "peer", "member", "change",
        "stream",
    ]

    static func filter(_ object: Object) -> Object {
        switch object {
        case .string(let text): return .string(filter(text))
        case .list(let items): return .list(items.map(filter))
        case .map(let fields):
            var kept: [String: Object] = [:]
            for (key, value) in fields where key != "managedFields" {
                kept[key] = withheldFields.contains(key) ? mark : filter(value)
            }
            for key in ["annotations", "commonAnnotations"] {
                for name in object[key].fields.keys where !name.hasPrefix("etcd-operator.dev/") {
                    kept[key]?[name] = mark
                }
            }
            let isRejection = [object["reason"], object["blockedBy"]].contains("SpecRejected")
            if isRejection || !object["exitCode"].isNull, kept["message"] != nil {
                kept["message"] = mark
            }
            if object["blockedBy"] == "SpecRejected" { kept["reason"] = mark }
            return .map(kept)
        case .null, .bool, .integer, .number: return object
        }
    }

    /// For text that the operator wrote.
    static func filter(_ text: String) -> String {
        let words = Redaction.apply(to: text).split(
            separator: " ",
            omittingEmptySubsequences: false
        )
        return words.map(withoutURLSecrets).joined(separator: " ")
    }

    /// A URL may have a password before its host, and a signature in its query.
    private static func withoutURLSecrets(_ word: Substring) -> String {
        guard let scheme = word.firstRange(of: "://") else { return String(word) }
        var rest = word[scheme.upperBound...].prefix { $0 != "?" }
        let query = rest.endIndex < word.endIndex ? "?" + Redaction.mark : ""
        if let at = rest.lastIndex(of: "@") { rest = rest[at...].dropFirst() }
        return word[..<scheme.upperBound] + rest + query
    }

    /// A member's log, mixed with its agent's.
    static func filter(log: String) -> String {
        log.split(separator: "\n").map { filter(line: $0) + "\n" }.joined()
    }

    private static func filter(line: Substring) -> String {
        guard let entry = try? Object(json: Array(line.utf8)), !entry.fields.isEmpty else {
            // Our own lines start with a time, a level and a label. Others, such as a panic, may
            // quote anything.
            let words = line.split(separator: " ", maxSplits: 3)
            guard words.count == 4, ["agent:", "etcd-operator:"].contains(words[2]) else {
                return Redaction.mark
            }
            let isRejection = line.contains("reason=SpecRejected")
            return isRejection
                ? "\(words[0]) spec rejected: \(Redaction.mark)" : filter(String(line))
        }
        var kept: Object = [:]
        for (key, value) in entry.fields {
            let isNumber = value.intValue != nil || value.stringValue.flatMap { UInt64($0) } != nil
            let isCount =
                isNumber && !["key", "value", "rangeEnd", "user"].contains { key.contains($0) }
            kept[key] = logFields.contains(key) || isCount || value.boolValue != nil ? value : mark
        }
        // A fatal error has its details in the message, and they may quote a key.
        let text = entry["msg"].stringValue ?? ""
        let cuts = [": ", "key "].compactMap { text.firstRange(of: $0)?.upperBound }
        if let cut = cuts.min() { kept["msg"] = .string(text[..<cut] + Redaction.mark) }
        return kept.json
    }
}
