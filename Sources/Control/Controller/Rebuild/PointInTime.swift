package import ClusterAPI

/// `latest`, the name of a backup or timeline, a revision, a time, or `NAME+N`: N revisions
/// after a backup.
package struct PointInTime: Hashable, Sendable {
    package var wanted = ClusterSpec.Restore()
    /// The number of revisions after the named backup; nil for the backup itself.
    package private(set) var distance: Int64?

    package init(_ text: String) {
        self.init(backup: "latest")
        if let time = Timestamp(text) {
            wanted.time = time
        } else if let revision = Int64(text) {
            wanted.revision = revision
        } else {
            self = PointInTime(backup: text)
        }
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
