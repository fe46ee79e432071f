import DiskIO

/// Time zone names that have no file of their own in tzdata.
enum ZoneNames {
    /// The zone that `name` is an alias for. Newer distributions have no files for old names such
    /// as US/Pacific, but still list them in their index.
    static func target(of name: String, in directory: String) -> String? {
        index(in: directory)[name]
    }

    /// The zones and links of tzdata, sorted; none if it has no index.
    static func all(in directory: String) -> [String] { index(in: directory).keys.sorted() }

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
