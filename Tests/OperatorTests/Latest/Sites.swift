import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Foundation
import HistorySimulator
import ProcessesAndFiles
import StorageDoubles
import TestKit
import Testing

/// Takes the steps of a history with the operator's jobs. All clusters share one mock member, so
/// their data never differs.
final class Sites {
    /// A store whose path ends with this refuses writes.
    static let readOnly = "-read-only"

    private let setting: HistorySetting
    private let template: ClusterRecord
    private let folder: TemporaryDirectory
    private var sites: [(state: StateDirectory, place: Int, isRunning: Bool)] = []

    init(_ setting: HistorySetting, like template: ClusterRecord) throws {
        (self.setting, self.template) = (setting, template)
        folder = try TemporaryDirectory("sites")
        for place in 0..<setting.places { try FileDisk().createDirectory(store(of: place)) }
    }

    deinit { folder.remove() }

    private var now: Timestamp { Clocks.machine.wallNow() }
    private var letters: ArraySlice<Letter> { Letter.allCases.prefix(sites.count) }

    private func store(of place: Int) -> String {
        "\(folder.path)/stores/\(setting.hasTwoStores ? place : 0)"
    }

    private func place(of letter: Letter) -> Int { sites[letter.rawValue].place }

    private func cluster(_ letter: Letter) -> ClusterDirectory {
        sites[letter.rawValue].state.cluster(setting.name(in: place(of: letter)))
    }

    private func record(_ letter: Letter) throws -> ClusterRecord {
        try #require(try cluster(letter).record())
    }

    func series(of place: Int) throws -> BackupSeries {
        BackupSeries(of: setting.name(in: place), in: try FolderStore(store(of: place)))
    }

    func contents(of place: Int) throws -> BackupSeries.Contents {
        try series(of: place).contents()
    }

    func observed(_ letter: Letter) throws -> BackupObservation {
        try #require(cluster(letter).observedBackups(try record(letter).accepted.spec.backup))
    }

    func warning() throws -> [Letter] {
        try letters.filter { letter in
            guard sites[letter.rawValue].isRunning else { return false }
            let seen = try observed(letter).succession
            return seen?.replacement ?? seen?.conflict != nil
        }
    }

    func change(_ letter: Letter, _ body: (inout ClusterRecord) -> Void) throws {
        var record = try record(letter)
        body(&record)
        try cluster(letter).save(record)
    }

    func take(_ step: HistoryStep) async throws {
        try passMinute()
        switch step {
        case .write: break
        case .save(let letter): try await backUp(letter)
        case .takeOver(let letter): try await backUp(letter, seizes: true)
        case .wait:
            // The second check sees the others' heartbeats.
            for letter in Array(letters) + letters where sites[letter.rawValue].isRunning {
                try await job(letter).checkStores()
            }
        case .stop(let letter): try await stop(letter, .stopped)
        case .delete(let letter): try await stop(letter, .deleted)
        case .lose(let letter): sites[letter.rawValue].isRunning = false
        case .bringBack(let letter): sites[letter.rawValue].isRunning = true
        case .promote(let source): try await promoteStandby(of: source)
        case .rebuild(let place):
            let letter = try declare(in: place)
            try await restore(letter, .newest(id: "rebuild-\(letter)"))
            try await backUp(letter)
        case .startEmpty(let place):
            try await startEmpty(
                declare(in: place) { $0.accepted.spec.healing.dataLoss.policy = .never }
            )
        case .startOver(let deleted):
            let letter = try declare(in: place(of: deleted), after: deleted) {
                $0.accepted.spec.healing.dataLoss.policy = .never
            }
            try await startEmpty(letter)
        case .clone(let place):
            var wanted = ClusterSpec.Restore.newest(id: "clone")
            wanted.cluster = "\(setting.name(in: 1 - place))"
            let letter = try declare(in: place)
            try await restore(letter, wanted)
            try await backUp(letter)
        case .restore, .rebuildFrom: Issue.record("no replay of: \(step)")
        }
    }

    /// - Parameter deleted: The new cluster gets this one's machine.
    @discardableResult
    func declare(
        in place: Int,
        after deleted: Letter? = nil,
        _ edit: (inout ClusterRecord) -> Void = { _ in }
    ) throws -> Letter {
        let letter = Letter.allCases[sites.count]
        var record = template
        (record.uid, record.activity) = (letter.uid, .planned)
        record.name = setting.name(in: place).name
        record.accepted.metadata.name = record.name
        record.accepted.spec.backup.store.folder = store(of: place)
        if let deleted {
            record.predecessors = (try self.record(deleted).predecessors ?? []) + [deleted.uid]
            try FileDisk().removeAll(cluster(deleted).path)
        }
        edit(&record)
        let state =
            try deleted.map { sites[$0.rawValue].state }
            ?? StateDirectory(creating: "\(folder.path)/\(letter)")
        sites.append((state, place, true))
        try cluster(letter).save(site: "one")
        try cluster(letter).save(record)
        return letter
    }

    func fetch(_ wanted: ClusterSpec.Restore, for letter: Letter) async throws -> PreparedRestore {
        try await restoreJob(letter).run(wanted)
        return try #require(cluster(letter).preparedRestore())
    }

    func restore(_ letter: Letter, _ wanted: ClusterSpec.Restore) async throws {
        let prepared = try await fetch(wanted, for: letter)
        try change(letter) { record in
            let entry = RestoreRecord(prepared, under: record.accepted.spec, begun: now)
            record.restore(prepared, at: now)
            record.restores = (record.restores ?? []) + [entry]
        }
    }

    /// Scales a cluster to 0, with the record that the operator keeps of that.
    func hibernate(_ letter: Letter) async throws {
        try await backUp(letter)
        sites[letter.rawValue].isRunning = false
        var writes = LastWrites(at: now)
        writes.end = DatabaseEnd(revision: 5, authRevision: 0, appliedIndex: 1)
        var stop = PlannedStop(began: now, incarnation: try record(letter).incarnation)
        (stop.stage, stop.lastWrites) = (.saving, writes)
        try change(letter) { $0.plannedStop = stop }
        try await StopJob(of: cluster(letter), try #require(stop.order)).run()
    }

    /// Runs the check before a hibernated cluster's start, and records what it has found.
    func checkStart(of letter: Letter) async throws -> StopResult {
        try change(letter) { $0.plannedStop?.startAsked = now }
        let order = try #require(try record(letter).plannedStop?.order)
        try await StopJob(of: cluster(letter), order).run()
        let result = try #require(try observed(letter).stop)
        try change(letter) { $0.plannedStop?.successor = result.successor }
        return result
    }

    func job(_ letter: Letter) throws -> BackupJob {
        try BackupJob(of: cluster(letter), memberBinary: nil) { _ in }
    }

    private func restoreJob(_ letter: Letter) -> RestoreJob {
        RestoreJob(
            of: setting.name(in: place(of: letter)),
            in: sites[letter.rawValue].state,
            clocks: .machine,
            tools: CopyingTools(disk: MemoryDisk(), found: DatabaseTraits()),
            programs: FakePrograms(),
            snapshots: SameSnapshots()
        )
    }

    private func backUp(_ letter: Letter, seizes: Bool = false) async throws {
        var order = BackupJob.BackupOptions()
        order.seizes = seizes
        _ = try await job(letter).run(order)
    }

    private func startEmpty(_ letter: Letter) async throws {
        try change(letter) { record in
            record.beginEmptyTimeline(at: now)
            record.activity = .serving
        }
        try await backUp(letter)
    }

    private func stop(_ letter: Letter, _ state: StopJobRequest.State) async throws {
        if sites[letter.rawValue].isRunning { try await backUp(letter) }
        sites[letter.rawValue].isRunning = false
        if state == .deleted { try change(letter) { $0.want(.deleted) } }
        var writes = LastWrites(at: now)
        writes.end = DatabaseEnd(revision: 5, authRevision: 0, appliedIndex: 1)
        try await StopJob(of: cluster(letter), StopJobRequest(state, began: nil, writes)).run()
    }

    private func promoteStandby(of source: Letter) async throws {
        var standby = ClusterSpec.Standby()
        standby.cluster = "\(setting.name(in: place(of: source)))"
        standby.store.folder = store(of: place(of: source)) + (setting.mayMark ? "" : Self.readOnly)
        let letter = try declare(in: setting.place(besides: place(of: source))) { record in
            record.accepted.spec.standby = standby
            record.advance(.standBy(nil))
        }
        let loaded = try contents(of: place(of: source)).backup("latest", of: source.uid)
        let point = StandbyPoint(try #require(loaded))
        var order = StandbyFetchRequest(staged: point, stagedAt: now, asked: now)
        order.isFinal = true
        try await StandbyJob(order, using: restoreJob(letter)).run()
        let inherited = cluster(letter).preparedRestore()?.past
        try change(letter) { $0.promote(point, inherited, at: now) }
        try await backUp(letter)
    }

    /// Makes every stored object older, so that no two steps share a time.
    private func passMinute() throws {
        let (files, root) = (FileManager.default, folder.path + "/stores")
        for name in try files.subpathsOfDirectory(atPath: root) {
            let path = "\(root)/\(name)"
            let time = try #require(
                try files.attributesOfItem(atPath: path)[.modificationDate] as? Date
            )
            try files.setAttributes([.modificationDate: time - 60], ofItemAtPath: path)
        }
    }
}

/// Describes every snapshot as that of the mock member.
struct SameSnapshots: SnapshotTools {
    func facts(of path: String) async throws(OperatorError) -> SnapshotFacts {
        SnapshotFacts(hash: 1, hashRevision: 5, compactRevision: -1)
    }

    func rewind(_ base: String, _: String, to _: Int64, compacts _: Bool, as _: String)
        async throws(OperatorError)
    {
        throw OperatorError(.process, "these tools cannot replay a log", at: base)
    }
}

struct ReadOnlyStore: ObjectStore {
    let store: FolderStore

    var place: String { store.place }
    private var denial: StoreError { StoreError(.denied, "\(place) is read-only") }

    func list(_ folder: String) throws(StoreError) -> [StoredObject] { try store.list(folder) }

    func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        try store.read(name, receive)
    }

    func store(_: any DiskFile, as _: String, progress _: (Int64) -> Void) throws(StoreError) {
        throw denial
    }

    func create(_: String, _: [UInt8]) throws(StoreError) -> CreateResult { throw denial }
    func remove(_: String) throws(StoreError) { throw denial }
    func abandonUploads(_: String, before _: Timestamp) throws(StoreError) { throw denial }
}
