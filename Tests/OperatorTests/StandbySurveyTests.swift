import Backup
import BackupJobs
import ClusterAPI
import Planning
import StateFiles
import TestKit
import Testing

@Suite struct StandbySurveyTests {
    @Test func `a segment is found in the store that was behind`() throws {
        let directories = try (0..<2).map { _ in try TemporaryDirectory("etcd-operator-store") }
        defer { for directory in directories { directory.remove() } }
        let stores = try directories.map { try FolderStore($0.path) }
        let series = BackupSeries(of: ClusterName(name: "db"), in: stores[0], secondary: stores[1])
        var listed = Histories()
        let base = listed.backup("a-1", 20, at: 100)
        listed.log("a-1", 11...25, at: 110)
        let segment = try #require(listed.contents.deltas.first)
        _ = try stores[0].create("\(series.folder)/a-1/\(segment.fileName)", [1])

        let now = Timestamp(seconds: 120)
        func json(_ value: some Encodable) -> String {
            String(decoding: JSON.encode(value, pretty: false), as: UTF8.self)
        }
        let stored = """
            {"time": \(json(now)), "generation": 1, "milliseconds": 1, "backup": "\(base.name)",
            "timeline": \(json(base.timeline)), "landmarks": [], "logEnd": 20,
            "storeEnds": [10, 20], "requiresEncryption": false, "isPartial": false}
            """
        var survey = try JSON.decode(StandbySurvey.self, from: Array(stored.utf8))
        let order = StandbyOrder(staged: StandbyPoint(base), stagedAt: now, asked: now)
        let course = try #require(try survey.course(for: order, in: series))
        #expect(course.segments.map(\.last) == [25])
    }
}
