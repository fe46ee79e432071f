package import ClusterAPI
import DiskIO
import Essentials

/// How many seconds a time zone is ahead of UTC, at a time in seconds since 1970; nil if the zone
/// is unknown.
///
/// The zone's file is read on every call, so that an update of tzdata needs no restart.
package func clock(in zone: String, directory: String? = nil) -> ((Int64) -> Int64)? {
    if zone == "UTC" || zone == "GMT" { return { _ in 0 } }
    guard TextRule.timeZone.accepts(zone) else { return nil }
    let directory = directory ?? zoneDirectory()
    func read(_ name: String) -> ZoneRules? {
        let bytes = try? FileDisk().read("\(directory)/\(name)", maxSize: 256 << 10)
        return bytes.flatMap { ZoneRules(tzif: $0) }
    }
    if let rules = read(zone) { return { rules.offset(at: $0) } }
    guard let rules = ZoneNames.target(of: zone, in: directory).flatMap(read) else { return nil }
    return { rules.offset(at: $0) }
}

/// Why a time zone cannot be used on this host; nil if it can.
package func timeZoneProblem(_ name: String) -> String? {
    guard clock(in: name) == nil else { return nil }
    let problem = "time zone \(name) is not in \(zoneDirectory())"
    // Short names such as PST and EST differ by one letter, and by hours.
    if name.contains("/"),
        let near = Suggestion.nearest(to: name, among: ZoneNames.all(in: zoneDirectory()))
    {
        return "\(problem); did you mean \"\(near)\"?"
    }
    return "\(problem); use an IANA name such as Europe/Paris, or install or update tzdata"
}

private func zoneDirectory() -> String {
    let named = ProcessInfo.processInfo.environment["TZDIR"] ?? ""
    return named.isEmpty ? "/usr/share/zoneinfo" : named
}

extension Schedule {
    /// The UTC offsets of the schedule's own zone, or else of `defaultZone`. An unknown zone counts
    /// as UTC, because a run at another hour is better than none.
    package func offsets(defaultZone: String = "UTC") -> (Int64) -> Int64 {
        clock(in: timeZone ?? defaultZone) ?? { _ in 0 }
    }
}
