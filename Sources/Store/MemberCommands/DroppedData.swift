import Member
import Server

/// What `snapshot salvage --drop-damaged` has left out.
struct DroppedData {
    let loss: LossySalvage.Loss
    /// The requests at the end of the WAL that could not be applied.
    let requests: Int

    /// A line for each thing that is lost.
    var lines: [String] { loss.keys.map { "key \(KeyText.escaped($0))" } + rest }

    /// Short enough for a status; nil if only history was damaged.
    var summary: String? {
        let shown = loss.keys.prefix(5).map { KeyText.escaped(Array($0.prefix(100))) }
        let more = loss.keys.count > shown.count ? " and \(loss.keys.count - shown.count) more" : ""
        let keys =
            "\(loss.keys.count == 1 ? "key" : "keys") \(shown.joined(separator: ", "))\(more)"
        let parts = (shown.isEmpty ? [] : [keys]) + rest.suffix(5)
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }

    private var rest: [String] {
        var parts = loss.revisions.map {
            "some keys that last changed in revisions \($0.lowerBound) to \($0.upperBound)"
        }
        if let end = loss.end { parts.append("all changes after revision \(end)") }
        if loss.hasLeases { parts.append("some leases") }
        if requests > 0, loss.end == nil {
            parts.append(requests == 1 ? "the last request" : "the last \(requests) requests")
        }
        return parts
    }
}
