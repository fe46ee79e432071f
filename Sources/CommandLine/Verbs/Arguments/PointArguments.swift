import Adapters
import ClusterAPI
import Controller
import Synchronization

/// The `transform` of every argument that takes a point in time.
func pointArgument(_ text: String) throws -> String {
    let now = wallNow()
    showDate(of: String(text.split(separator: "@").last ?? ""), now: now)
    return try PointInTime.canonical(text, now: now)
}

/// The `transform` of every argument that takes only a time.
func timeArgument(_ text: String) throws -> Timestamp {
    let now = wallNow()
    showDate(of: text, now: now)
    return try Timestamp(parsing: text, now: now)
}

/// A command line may be parsed twice.
private let shownTimes = Mutex<Set<Timestamp>>([])

/// Says which day a time of day was taken to mean.
private func showDate(of text: String, now: Timestamp) {
    guard let time = Timestamp(timeOfDay: text, notAfter: now) else { return }
    let isNew = shownTimes.withLock { $0.insert(time).inserted }
    guard isNew else { return }
    let note: String = "note: \(text) means \(time), \(now.since(time).ageText) ago\n"
    Terminal.standardError.write(note)
}
