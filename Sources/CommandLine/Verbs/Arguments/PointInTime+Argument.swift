import ClusterAPI
package import Controller

extension PointInTime {
    /// Also accepts `TIMELINE@REVISION` and `TIMELINE@TIME`, because timelines can share revisions.
    package init(argument text: String) {
        self.init(text)
        let parts = text.split(separator: "@", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2 else { return }
        var point = PointInTime(backup: parts[0])
        let position = PointInTime(parts[1]).wanted
        guard point.wanted.timeline != nil, position.time != nil || position.revision != nil
        else { return }
        point.wanted.time = position.time
        point.wanted.revision = position.revision
        self = point
    }
}
