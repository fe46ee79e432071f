import Libc

/// A host that members can listen on and advertise: an IPv4 or IPv6 address, or a host name.
package struct NetworkAddress: Hashable, Sendable {
    /// The canonical form (lower case, no brackets, IPv6 per RFC 5952), so that respelling an
    /// address does not replace any member.
    package let text: String
    package let isName: Bool

    static let expectation = "an IP address or host name of this machine, such as 127.0.0.1 or ::1"

    /// The pattern for the CRD. For IPv6 it checks only the characters.
    static let pattern: String = {
        let byte = "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])"
        let ipv4 = "(22[0-3]|2[01][0-9]|1[0-9][0-9]|[1-9][0-9]?)(\\.\(byte)){3}"
        let ipv6 = "\\[?[0-9A-Fa-f]{0,4}(:[0-9A-Fa-f]{0,4}){2,8}\\]?"
        let end = "([A-Za-z0-9-]*[A-Za-z0-9])?"
        let name = "([A-Za-z0-9]\(end)\\.)*([0-9][0-9-]*)?[A-Za-z]\(end)\\.?"
        return "^(\(ipv4)|\(ipv6)|\(name))$"
    }()

    package init(parsing given: String) throws(ValueError) {
        func invalid(_ hint: String) -> ValueError {
            ValueError(expected: Self.expectation, hint: hint.isEmpty ? "" : "; \(hint)")
        }
        let groups = Self.ipv6Groups(given)
        if given == "0.0.0.0" || given == "*" || groups?.allSatisfy({ $0 == 0 }) == true {
            throw invalid(
                "members advertise this address, so it cannot be a wildcard: use the address that "
                    + "clients connect to"
            )
        }
        if let groups {
            guard groups[0] < 0xFE80 else {
                throw invalid("link-local and multicast addresses are not supported")
            }
            text = Self.shortest(groups)
            isName = false
        } else if Self.isIPv4(given) || Self.isHostName(given) {
            text = given.lowercased()
            isName = !Self.isIPv4(given)
        } else if given.contains("]:") || given.contains("/")
            || given.count(where: { $0 == ":" }) == 1
        {
            throw invalid("omit any scheme, prefix length or port; set ports with basePort")
        } else {
            throw invalid("")
        }
    }

    package var isLoopback: Bool {
        isName ? text == "localhost" : text == "::1" || text.hasPrefix("127.")
    }

    /// Whether the host of a URL is an IPv6 address, which needs brackets there.
    static func isBracketedIPv6(_ host: Substring) -> Bool {
        host.hasPrefix("[") && ipv6Groups(String(host)) != nil
    }

    private static func isIPv4(_ text: String) -> Bool {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        let numbers = parts.compactMap { UInt8($0) }
        // Leading zeros are refused, because some programs read them as octal.
        let isPlain = numbers.map { String($0) }.joined(separator: ".") == text
        return isPlain && numbers.count == 4 && numbers[0] != 0 && numbers[0] < 224
    }

    /// The last label needs a letter, so that a mistyped IPv4 address is not taken for a name.
    private static func isHostName(_ text: String) -> Bool {
        guard text.utf8.count <= 253, text.allSatisfy(\.isASCII) else { return false }
        let name = text.hasSuffix(".") ? text.dropLast() : text[...]
        let labels = name.split(separator: ".", omittingEmptySubsequences: false)
        for label in labels {
            guard !label.isEmpty, label.first != "-", label.last != "-" else { return false }
            guard label.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "-" }) else {
                return false
            }
        }
        return labels.last?.contains(where: \.isLetter) ?? false
    }

    /// The eight groups of an IPv6 address, with or without brackets.
    private static func ipv6Groups(_ text: String) -> [UInt16]? {
        var bare = text[...]
        if bare.hasPrefix("["), bare.hasSuffix("]") { bare = bare.dropFirst().dropLast() }
        var groups = [UInt16](repeating: 0, count: 8)
        // The CRD's pattern allows no IPv4 suffix.
        guard bare.allSatisfy({ $0.isHexDigit || $0 == ":" }),
            unsafe inet_pton(AF_INET6, String(bare), &groups) == 1
        else { return nil }
        return groups.map { UInt16(bigEndian: $0) }
    }

    /// Writes `::` for the first of the longest runs of two or more zero groups. `inet_ntop` would
    /// end some addresses in IPv4 notation.
    private static func shortest(_ groups: [UInt16]) -> String {
        var gap = 0..<0
        for start in groups.indices {
            let length = groups[start...].prefix(while: { $0 == 0 }).count
            if length > max(1, gap.count) { gap = start..<(start + length) }
        }
        let words = groups.map { String($0, radix: 16) }
        if gap.isEmpty { return words.joined(separator: ":") }
        let head = words[..<gap.lowerBound].joined(separator: ":")
        let tail = words[gap.upperBound...].joined(separator: ":")
        return "\(head)::\(tail)"
    }
}

extension SchemaField {
    static func address(_ path: String, _ place: any FieldKeyPath<String>, _ summary: String)
        -> Self
    {
        Self(path, .text(.address), place, summary: summary) {
            .string($0)
        } decode: { value throws(ValueError) in
            // YAML reads an unquoted [fd00::1] as a list.
            if case .list(let items) = value, items.count == 1,
                case .string(let text) = items[0].value, text.contains(":")
            {
                return try NetworkAddress(parsing: text).text
            }
            guard case .string(let text) = value else {
                throw ValueError(expected: NetworkAddress.expectation)
            }
            return try NetworkAddress(parsing: text).text
        }
    }
}
