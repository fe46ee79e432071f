import Backup
import ClusterAPI
import EtcdProto
import StorageDoubles
import TestKit
import Testing

/// `spec.backup.continuous.window`.
@Suite struct LogWindowTests {
    private let window = LogWindow(.seconds(48 * 3600), of: "u1", at: noon)

    /// Backups of these ages in hours, at the revisions 10, 20 and so on.
    private func backups(_ ages: [Int]) -> [Backup] {
        ages.enumerated().map { (index: Int, age: Int) -> Backup in
            var full = backup("full-\(index)", at: noon.advanced(by: .seconds(-3600 * age)))
            (full.revision, full.counter) = (Int64(10 * index + 10), index + 1)
            return full
        }
    }

    /// A store with four backups, and a segment after each.
    private func filledStore() throws -> BackupSeries {
        let disk = MemoryDisk()
        let series = BackupSeries(of: orders, in: try FolderStore("/store", on: disk))
        let object = try disk.file("/object", [])
        let sums = try ObjectFile.encode(try disk.file("/db", [1]), to: object, .none, context: "")
        for aged in backups([200, 100, 50, 1]) {
            var full = backup(aged.name, at: aged.time, sums)
            (full.revision, full.counter) = (aged.revision, aged.counter)
            try series.add(full, object, .none) { _ in }
            var delta = Delta()
            (delta.first, delta.last) = (full.revision + 1, full.revision + 10)
            _ = try series.add(delta)
        }
        return series
    }

    @Test func `the log is cut at the last backup before the window`() {
        #expect(window.cuts(among: backups([200, 100, 50, 30, 1])) == ["u1-1": 30])
        #expect(window.cuts(among: backups([47, 30, 1])).isEmpty)
    }

    @Test func `the two newest backups keep their log, however old they are`() {
        #expect(window.cuts(among: backups([300, 200, 100])) == ["u1-1": 20])
        #expect(window.cuts(among: backups([300])).isEmpty)
    }

    @Test func `a backup that an origin or a restore needs keeps its log`() {
        let all = backups([200, 100, 50, 30, 1])
        #expect(window.cuts(among: all, keeping: [all[1]]) == ["u1-1": 20])
    }

    @Test func `a backup from a clock that was behind does not shorten the window`() {
        #expect(window.cuts(among: backups([100, 50, 30, 900, 2, 1])) == ["u1-1": 20])
    }

    @Test func `nothing is cut without a window, of another cluster, or after a divergence`() {
        var all = backups([200, 100, 50, 1])
        #expect(LogWindow(.zero, of: "u1", at: noon).cuts(among: all).isEmpty)
        #expect(LogWindow(.seconds(86_400), of: "u2", at: noon).cuts(among: all).isEmpty)
        all[3].isAstray = true
        #expect(window.cuts(among: all).isEmpty)
    }

    @Test func `a cut keeps every backup, and leaves no gap`() throws {
        let series = try filledStore()
        let before = try series.contents()
        let cuts = window.cuts(among: before.present)
        #expect(try series.purge(before, cuts: cuts, at: noon).isEmpty)
        let after = try series.contents()
        #expect(after.deltas.map(\.first) == [31, 41] && after.backups.count == 4)
        #expect(after.gaps(in: "u1-1").isEmpty && after.end(of: "u1-1") == 50)
    }

    @Test func `segments that were cut are not copied back from the other store`() throws {
        let (first, second) = (try filledStore(), try filledStore())
        _ = try first.purge(try first.contents(), cuts: ["u1-1": 30], at: noon)
        let (target, source) = (try first.contents(), try second.contents())
        let limited = Backlog(of: target, from: source, window: window) { _ in [] }
        let whole = Backlog(of: target, from: source) { _ in [] }
        #expect(limited.items.isEmpty && whole.items.count == 2)
    }
}
