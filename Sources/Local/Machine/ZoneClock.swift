package import ClusterAPI
import Foundation
import Storage

/// How many seconds a time zone is ahead of UTC, at a time in seconds since 1970; nil if the zone
/// is unknown.
///
/// The zone's file is read on every call, so that an update of tzdata needs no restart.
package func clock(in zone: String, directory: String? = nil) -> ((Int64) -> Int64)? {
    if zone == "UTC" { return { _ in 0 } }
    guard TextRule.timeZone.accepts(zone) else { return nil }
    let path = "\(directory ?? zoneDirectory())/\(zone)"
    if let bytes = try? FileDisk().read(path, maxSize: 256 << 10),
        let rules = ZoneRules(tzif: bytes)
    {
        return { rules.offset(at: $0) }
    }
    // Foundation's own data covers hosts without tzdata, and names such as GMT+2 that have no file.
    guard let builtIn = TimeZone(identifier: zone) else { return nil }
    return { Int64(builtIn.secondsFromGMT(for: Date(timeIntervalSince1970: TimeInterval($0)))) }
}

/// Why a time zone cannot be used on this host; nil if it can.
package func timeZoneProblem(_ name: String) -> String? {
    guard clock(in: name) == nil else { return nil }
    let problem = "time zone \(name) is not in \(zoneDirectory())"
    if let near = Suggestion.nearest(to: name, among: TimeZone.knownTimeZoneIdentifiers) {
        return "\(problem); did you mean \"\(near)\"?"
    }
    return "\(problem); use an IANA name such as Europe/Paris, or update tzdata"
}

private func zoneDirectory() -> String { environment("TZDIR") ?? "/usr/share/zoneinfo" }

extension Schedule {
    /// The UTC offsets of the schedule's own zone, or else of `defaultZone`. An unknown zone counts
    /// as UTC, because a run at another hour is better than none.
    package func offsets(defaultZone: String = "UTC") -> (Int64) -> Int64 {
        clock(in: timeZone ?? defaultZone) ?? { _ in 0 }
    }
}
