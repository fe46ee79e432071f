import Encoding

/// Other spellings of versions and URLs.
extension TextRule {
    /// The canonical form that is stored, so that an equivalent spelling does not change the spec.
    func normalized(_ text: String) -> String {
        switch self {
        case .version:
            // As in `EtcdVersion`, the suffix of a build or an image tag is not compared.
            let release = text.dropFirst(text.hasPrefix("v") ? 1 : 0)
            return String(release.prefix(while: { $0 != "-" && $0 != "+" }))
        case .endpoint:
            var url = trimmed(text).lowercased()
            while url.hasSuffix("/") { url.removeLast() }
            // etcdctl takes HOST:PORT.
            return url.contains("://") ? url : "http://\(url)"
        case .webAddress, .url:
            let url = trimmed(text)
            let scheme = url.prefix(while: { $0 != ":" })
            return scheme.lowercased() + String(url.dropFirst(scheme.count))
        default: return text
        }
    }

    /// Advice for fixing a rejected string; empty if there is none.
    func hint(for text: String) -> String {
        switch self {
        case .endpoint where text.contains(","): return "; give one URL, without commas"
        case .endpoint where accepts("\(text):2379"): return "; add the port"
        case .webAddress, .url:
            let needsScheme = accepts("https://\(text)") && !text.contains("://")
            return needsScheme && !text.hasPrefix("/") ? "; start it with https:// or http://" : ""
        case .time where accepts("\(text)Z"): return "; add Z for UTC, or an offset such as +01:00"
        default: return ""
        }
    }
}
