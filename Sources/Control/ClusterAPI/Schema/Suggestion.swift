import Encoding

/// Suggests the closest known word for a "did you mean" hint.
package struct Suggestion {
    /// The closest candidate, ignoring case. Nil if all need more than one edit per three
    /// characters.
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

    /// `; did you mean "replicas"?`, or the empty string.
    package static func hint(for word: String, among candidates: [String]) -> String {
        nearest(to: word, among: candidates).map { "; did you mean \"\($0)\"?" } ?? ""
    }
}
