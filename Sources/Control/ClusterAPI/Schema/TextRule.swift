/// The constraint on a string field.
package enum TextRule: Hashable, Sendable {
    case any
    /// A DNS-1123 label of limited length: it becomes part of host names and file names.
    case label(maxLength: Int)
    /// The `name` or `prefix/name` of a Kubernetes label or annotation.
    case qualifiedName
    case labelValue
    /// The name of a StorageClass or PriorityClass; empty for none.
    case className
    /// The name of a Secret, PersistentVolumeClaim or ServiceAccount.
    case objectName
    case secretKey
    /// The name of a command-line flag, without dashes in front.
    case flagName
    /// An IP address or host name that can be connected to.
    case address
    /// The URL at which a member serves clients.
    case endpoint
    /// The URL of a service, with an optional path.
    case webAddress
    /// The URL of a file on a web server.
    case url
    /// A cluster, with or without its namespace.
    case clusterName
    /// An IANA time zone name.
    case timeZone
    /// RFC 3339.
    case time
    /// An etcd release or minor version.
    case version
    /// A file path. Relative paths are resolved against the manifest's directory.
    case path

    /// Describes valid values, to follow the word "expected" in a message.
    package var expectation: String {
        switch self {
        case .any: "a string"
        case .label(let maxLength):
            "a name of at most \(maxLength) lowercase letters, digits and '-', starting and ending "
                + "with a letter or digit"
        case .qualifiedName:
            "a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a "
                + "letter or digit, with an optional DNS prefix and '/'"
        case .labelValue:
            "at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or "
                + "digit"
        case .className: "a class name of lowercase letters, digits, '-' and '.'"
        case .objectName: "an object name of lowercase letters, digits, '-' and '.'"
        case .secretKey: "a Secret's key of letters, digits, '-', '_' and '.', such as ca.crt"
        case .flagName: "a flag name without leading dashes, such as max-txn-ops"
        case .address: NetworkAddress.expectation
        case .endpoint: "a member's client URL such as http://127.0.0.1:2379"
        case .webAddress: "the URL of a server such as https://minio.example.com:9000"
        case .url: "a URL such as https://example.com/before.db"
        case .clusterName: "a cluster name as NAME or NAMESPACE/NAME"
        case .timeZone: "a time zone such as UTC or Europe/Paris"
        case .time: "a time such as 2026-11-22T10:15:00Z or 2026-11-22T11:15:00+01:00"
        case .version: "a version such as 3.5.1 or v3.5.1, or 3.5 for any patch release"
        case .path: "a file path"
        }
    }

    package func accepts(_ text: String) -> Bool {
        switch self {
        case .any: true
        case .label(let maxLength): TextRule.isLabel(text, maxLength: maxLength)
        case .qualifiedName: TextRule.isQualifiedName(text)
        case .labelValue: text.isEmpty || TextRule.isName(text)
        case .className: text.isEmpty || TextRule.isSubdomain(text)
        case .objectName: !text.isEmpty && TextRule.isSubdomain(text)
        case .secretKey: text.count <= maxLength && TextRule.isSecretKey(text)
        case .flagName: TextRule.isLabel(text, maxLength: 63)
        case .address: (try? NetworkAddress(parsing: text)) != nil
        case .endpoint: text.count <= maxLength && TextRule.isEndpoint(normalized(text))
        case .webAddress: TextRule.isWebAddress(normalized(text))
        case .url: TextRule.isURL(normalized(text))
        case .clusterName:
            text.split(separator: "/", omittingEmptySubsequences: false).count <= 2
                && text.split(separator: "/", omittingEmptySubsequences: false)
                    .allSatisfy { TextRule.isLabel($0, maxLength: 63) }
        case .timeZone: TextRule.isTimeZone(text)
        case .time: Timestamp(text) != nil
        case .version: TextRule.isVersion(text)
        case .path: !text.isEmpty && !text.utf8.contains(0) && text.utf8.count < 4096
        }
    }

    private static func isWebAddress(_ text: String) -> Bool {
        guard let scheme = ["http://", "https://"].first(where: text.hasPrefix) else {
            return false
        }
        let rest = text.dropFirst(scheme.count)
        let host = rest.prefix { $0 != "/" }
        let isHost = host.utf8.allSatisfy { isAlphanumeric($0) || "._:-[]".utf8.contains($0) }
        let isPath = rest.dropFirst(host.count).split(separator: "/").allSatisfy { segment in
            !segment.hasPrefix(".")
                && segment.utf8.allSatisfy { isAlphanumeric($0) || "._-".utf8.contains($0) }
        }
        return !host.isEmpty && isHost && isPath && text.utf8.count <= TextRule.webAddress.maxLength
    }

    private static func isURL(_ text: String) -> Bool {
        ["http://", "https://"].contains { text.hasPrefix($0) && text.count > $0.count }
            && text.utf8.count <= 2000
            && text.utf8.allSatisfy { (UInt8(ascii: "!")...UInt8(ascii: "~")).contains($0) }
    }

    private static func isTimeZone(_ text: String) -> Bool {
        let bytes = text.utf8
        return (1...64).contains(bytes.count) && bytes.first.map(isAlphanumeric) ?? false
            && bytes.allSatisfy { isAlphanumeric($0) || "/_+-".utf8.contains($0) }
    }

    private static func isEndpoint(_ text: String) -> Bool {
        let scheme = text.hasPrefix("https:") ? "https://" : "http://"
        guard text.hasPrefix(scheme), let colon = text.lastIndex(of: ":") else { return false }
        let host = text[..<colon].dropFirst(scheme.count)
        let port = text[colon...].dropFirst()
        let isName = host.utf8.allSatisfy { isLowerAlphanumeric($0) || "._-".utf8.contains($0) }
        let isHost = isName || NetworkAddress.isBracketedIPv6(host)
        return (1...253).contains(host.utf8.count) && isHost && (1...5).contains(port.utf8.count)
            && port.utf8.allSatisfy(isDigit)
    }

    private static func isVersion(_ text: String) -> Bool {
        let release = TextRule.version.normalized(text)
        let numbers = release.split(separator: ".", omittingEmptySubsequences: false)
        let suffix = text.utf8.drop(while: { !"-+".utf8.contains($0) })
        let isTag = suffix.allSatisfy { isAlphanumeric($0) || ".+-".utf8.contains($0) }
        guard text.count <= TextRule.version.maxLength, isTag else { return false }
        guard suffix.isEmpty || (suffix.count > 1 && numbers.count == 3) else { return false }
        return (2...3).contains(numbers.count)
            && numbers.allSatisfy { number in
                (1...4).contains(number.utf8.count) && number.utf8.allSatisfy(isDigit)
            }
    }

    private static func isLabel(_ text: some StringProtocol, maxLength: Int) -> Bool {
        let bytes = Array(text.utf8)
        guard bytes.count <= maxLength, let first = bytes.first, let last = bytes.last else {
            return false
        }
        return isLowerAlphanumeric(first) && isLowerAlphanumeric(last)
            && bytes.allSatisfy { isLowerAlphanumeric($0) || $0 == UInt8(ascii: "-") }
    }

    private static func isSubdomain(_ text: String) -> Bool {
        let labels = text.split(separator: ".", omittingEmptySubsequences: false)
        return text.utf8.count <= 253 && labels.allSatisfy { isLabel($0, maxLength: 253) }
    }

    private static func isQualifiedName(_ text: String) -> Bool {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        switch parts.count {
        case 1: return isName(parts[0])
        case 2:
            let labels = parts[0].split(separator: ".", omittingEmptySubsequences: false)
            return parts[0].utf8.count <= 253
                && labels.allSatisfy { isLabel($0, maxLength: 63) } && isName(parts[1])
        default: return false
        }
    }

    private static func isName(_ text: some StringProtocol) -> Bool {
        let bytes = Array(text.utf8)
        guard bytes.count <= 63, let first = bytes.first, let last = bytes.last else {
            return false
        }
        return isAlphanumeric(first) && isAlphanumeric(last)
            && bytes.allSatisfy { isAlphanumeric($0) || "-_.".utf8.contains($0) }
    }

    private static func isDigit(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
    }

    private static func isLowerAlphanumeric(_ byte: UInt8) -> Bool {
        isDigit(byte) || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
    }

    private static func isAlphanumeric(_ byte: UInt8) -> Bool {
        isLowerAlphanumeric(byte) || (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte)
    }
}
