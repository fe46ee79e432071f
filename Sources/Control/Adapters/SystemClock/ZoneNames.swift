import DiskIO

/// Time zone names that have no file of their own in tzdata.
enum ZoneNames {
    /// Java's short IDs, and names that tzdata has dropped. Released specs may use them.
    private static let aliases = [
        "ACT": "Australia/Darwin", "AET": "Australia/Sydney",
        "AGT": "America/Argentina/Buenos_Aires", "ART": "Africa/Cairo", "AST": "America/Anchorage",
        "BET": "America/Sao_Paulo", "BST": "Asia/Dhaka", "CAT": "Africa/Maputo",
        "CNT": "America/St_Johns", "CST": "America/Chicago", "CTT": "Asia/Shanghai",
        "EAT": "Africa/Nairobi", "ECT": "Europe/Paris", "IET": "America/Indiana/Indianapolis",
        "IST": "Asia/Kolkata", "JST": "Asia/Tokyo", "MIT": "Pacific/Apia", "NET": "Asia/Yerevan",
        "NST": "Pacific/Auckland", "PLT": "Asia/Karachi", "PNT": "America/Phoenix",
        "PRT": "America/Puerto_Rico", "PST": "America/Los_Angeles", "SST": "Pacific/Guadalcanal",
        "VST": "Asia/Ho_Chi_Minh", "Canada/East-Saskatchewan": "America/Regina",
        "US/Pacific-New": "America/Los_Angeles",
    ]

    /// The zone that `name` is an alias for. Newer distributions have no files for old names such
    /// as US/Pacific, but still list them in their index.
    static func target(of name: String, in directory: String) -> String? {
        aliases[name] ?? index(in: directory)[name]
    }

    /// The zones and links of tzdata, sorted; none if it has no index.
    static func all(in directory: String) -> [String] { index(in: directory).keys.sorted() }

    /// The seconds ahead of UTC in a name such as GMT+2 or UTC-0530.
    static func fixedOffset(_ name: String) -> Int64? {
        let sign = name.dropFirst(3).first
        let digits = name.dropFirst(4)
        guard name.hasPrefix("GMT") || name.hasPrefix("UTC"), sign == "+" || sign == "-",
            [1, 2, 4].contains(digits.count), digits.allSatisfy(\.isNumber),
            let number = Int64(digits)
        else { return nil }
        let (hours, minutes) = digits.count == 4 ? (number / 100, number % 100) : (number, 0)
        let seconds = hours * 3600 + minutes * 60
        guard minutes < 60, seconds <= 18 * 3600 else { return nil }
        return sign == "-" ? -seconds : seconds
    }

    /// Maps each name to its zone. The index has the lines `Z ZONE ...` and `L ZONE NAME`.
    private static func index(in directory: String) -> [String: String] {
        guard let bytes = try? FileDisk().read(directory + "/tzdata.zi", maxSize: 4 << 20) else {
            return [:]
        }
        var zones: [String: String] = [:]
        for line in String(decoding: bytes, as: UTF8.self).split(separator: "\n") {
            let words = line.split(separator: " ", maxSplits: 3).map(String.init)
            guard words.count >= 3 else { continue }
            if words[0] == "Z" { zones[words[1]] = words[1] }
            if words[0] == "L" { zones[words[2]] = words[1] }
        }
        return zones
    }
}
