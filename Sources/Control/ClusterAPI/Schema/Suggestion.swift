import PlainText

/// "Did you mean": the known word nearest to an unknown one.
package struct Suggestion {
    /// The nearest candidate, nil when none is near enough to be meant: at most one slip in three
    /// characters, or equal but for upper and lower case.
    package static func nearest(to word: String, among candidates: [String]) -> String? {
        let lowered = word.lowercased().prefix(64)
        var best: (word: String, distance: Int)?
        for candidate in candidates {
            let distance = editDistance(lowered, candidate.lowercased().prefix(64))
            let allowed = max(1, min(word.count, candidate.count) / 3)
            if distance <= allowed, distance < best?.distance ?? .max {
                best = (candidate, distance)
            }
        }
        return best?.word
    }

    /// ` (did you mean "replicas"?)`, or nothing.
    package static func hint(for word: String, among candidates: [String]) -> String {
        nearest(to: word, among: candidates).map { "; did you mean \"\($0)\"?" } ?? ""
    }
}
