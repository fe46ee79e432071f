package import ClusterAPI

/// `latest`, the name of a backup or timeline, a revision, a time, or `NAME+N`: N revisions
/// after a backup. A revision or time may follow `TIMELINE@`, because timelines can share them.
package struct PointInTime: Hashable, Sendable {
    package var wanted = ClusterSpec.Restore()
    /// The number of revisions after the named backup; nil for the backup itself.
    package private(set) var distance: Int64?

    /// - Parameter text: With any time in RFC 3339, as `canonical` returns it.
    package init(_ text: String) {
        let (timeline, position) = Self.split(text)
        self.init(backup: timeline ?? "latest")
        if let time = Timestamp(position) {
            wanted.time = time
        } else if let revision = Int64(position) {
            wanted.revision = revision
        } else {
            self = PointInTime(backup: text)
        }
    }

    /// Rewrites the time or duration in a typed point as RFC 3339, so that it means the same later
    /// and to a work Pod of any release. Revisions and names stay as they are.
    package static func canonical(_ text: String, now: Timestamp) throws(ValueError) -> String {
        let (timeline, position) = split(text)
        // 0 is also a duration. No name of a backup or timeline is one, because each has a dash.
        guard Int64(position) == nil else { return text }
        do throws(ValueError) {
            let time = try Timestamp(parsing: position, now: now)
            return timeline.map { "\($0)@\(time)" } ?? "\(time)"
        } catch {
            // No name has a colon.
            if position.contains(":") { throw error }
            return text
        }
    }

    private static func split(_ text: String) -> (timeline: String?, position: String) {
        let parts = text.split(separator: "@", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2, PointInTime(backup: parts[0]).wanted.timeline != nil else {
            return (nil, text)
        }
        return (parts[0], parts[1])
    }

    /// - Parameter text: `latest`, a name, or `NAME+N`.
    package init(backup text: String) {
        wanted.backup = text
        if let uid = TimelineID(text)?.uid, uid.count >= 8, uid.allSatisfy(\.isHexDigit) {
            (wanted.backup, wanted.timeline) = ("latest", text)
        }
        let parts = text.split(separator: "+").map(String.init)
        guard parts.count == 2, let distance = Int64(parts[1]), distance >= 0 else { return }
        (wanted.backup, self.distance) = (parts[0], distance)
    }

    package init(_ wanted: ClusterSpec.Restore) { self.wanted = wanted }

    /// Returns the restore target, given the revision of the named backup.
    package func restore(from revision: Int64) throws(OperatorError) -> ClusterSpec.Restore {
        guard let distance else { return wanted }
        guard wanted.backup != "latest" else {
            throw OperatorError(
                .notFound,
                "latest+\(distance) does not exist: latest is the last revision backed up",
                remedy: "specify a backup by name: NAME+\(distance)"
            )
        }
        var restore = wanted
        restore.revision = revision + min(distance, Int64.max - revision)
        return restore
    }

    package var isLatest: Bool {
        wanted.backup == "latest" && wanted.time == nil && wanted.revision == nil
            && wanted.timeline == nil
    }
}
