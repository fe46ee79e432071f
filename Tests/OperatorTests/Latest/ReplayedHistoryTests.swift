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

/// The model writes the records that the jobs write.
extension BackupJobTests {
    @Test(arguments: NamedHistory.all)
    func `a history leaves the same records in the model and through the jobs`(
        history: NamedHistory
    ) async throws {
        try await withSites(history.setting) { sites in
            var model = HistoryRun(history.setting)
            for step in history.steps {
                model.take(step)
                try await sites.take(step)
                for place in 0..<history.setting.places {
                    let real = try sites.contents(of: place).records
                    #expect(real == model.contents(of: place).records, "after \(step)")
                }
            }
            #expect(try sites.warning() == history.warning)
        }
    }

    @Test func `a cluster without a serving member shows no life after a failover`() async throws {
        try await withSites(HistorySetting()) { sites in
            try await sites.take(.promote(.a))
            // Its members' addresses now belong to another cluster.
            try sites.change(.a) { $0.clusterID = "10" }
            try await sites.take(.wait)
            #expect(try sites.contents(of: 0).choice(.name).timeline?.id.uid == "b")
            #expect(try sites.warning() == [.a])
        }
    }

    @Test(arguments: [false, true])
    func `a clone that may only read fails no backup, unless it has a schedule`(isScheduled: Bool)
        async throws
    {
        try await withSites(HistorySetting(hasTwoNames: true)) { sites in
            let daily = try Schedule(parsing: "@daily")
            try sites.declare(in: 1) { record in
                record.accepted.spec.backup.store.folder? += Sites.readOnly
                record.accepted.spec.backup.schedule = isScheduled ? daily : nil
            }
            var wanted = ClusterSpec.Restore.newest(id: "rehearsal")
            wanted.cluster = "default/orders"
            try await sites.restore(.b, wanted)
            try await sites.take(.wait)
            let seen = try sites.observed(.b)
            #expect((seen.failure != nil) == isScheduled)
            #expect(seen.isReadOnly == (isScheduled ? nil : true))
        }
    }

    @Test(arguments: [ClusterSpec.QuorumLoss.Policy.automatic, .manual], [false, true])
    func `a cluster that is declared again does not repeat a restore to an old point`(
        policy: ClusterSpec.QuorumLoss.Policy,
        isOld: Bool
    ) async throws {
        try await withSites(HistorySetting()) { sites in
            var wanted = ClusterSpec.Restore.newest(id: "undo")
            if isOld { wanted.backup = try sites.contents(of: 0).backups[0].name }
            try await sites.restore(.a, wanted)
            try await sites.take(.delete(.a))
            let newest = try sites.contents(of: 0).backup("latest")
            #expect(newest?.incarnation == 2)
            try sites.declare(in: 0, after: .a) {
                $0.accepted.spec.healing.dataLoss.policy = policy
            }
            do {
                #expect(try await sites.fetch(wanted, for: .b).backup == newest?.name)
                #expect(policy == .automatic || !isOld)
            } catch let error as OperatorError {
                #expect(policy == .manual && isOld && error.code == .refused, "\(error)")
            }
        }
    }

    @Test func `a cluster that is deleted and declared again is rebuilt from its backups`()
        async throws
    {
        try await withSites(HistorySetting()) { sites in
            try await sites.take(.delete(.a))
            try sites.declare(in: 0, after: .a)
            try await sites.restore(.b, .newest(id: RestoreOrigin.earlierClusterID))
            try await sites.take(.save(.b))
            var model = HistoryRun(HistorySetting())
            for step in [HistoryStep.delete(.a), .rebuild(place: 0)] { model.take(step) }
            #expect(try sites.contents(of: 0).records == model.contents(of: 0).records)
        }
    }

    @Test func `a rebuild under a spent id says so, if a takeover has passed over that restore`()
        async throws
    {
        try await withSites(HistorySetting()) { sites in
            for step in [HistoryStep.rebuild(place: 0), .delete(.b), .takeOver(.a)] {
                try await sites.take(step)
            }
            try sites.declare(in: 0)
            let error = await #expect(throws: OperatorError.self) {
                try await sites.fetch(.newest(id: "rebuild-b"), for: .c)
            }
            #expect(error?.description.contains("a different id") == true)
            #expect(try await sites.fetch(.newest(id: "new"), for: .c).parent?.timeline.uid == "a")
        }
    }

    @Test func `restored data is complete until the last heartbeat that reports nothing more`()
        async throws
    {
        try await withSites(HistorySetting()) { sites in
            let backup = try sites.contents(of: 0).backups[0]
            let later = backup.time.advanced(by: .seconds(90))
            for (revision, expected) in [
                (backup.revision, later), (backup.revision + 1, backup.time),
            ] {
                var beat = Heartbeat(
                    .logging,
                    of: backup.timeline,
                    saved: backup.revision,
                    at: later
                )
                beat.flushSeconds = 10
                beat.checked = .init(time: later, revision: revision, authRevision: 0)
                try sites.series(of: 0).add(beat)
                let prepared = try await sites.fetch(.newest(id: "r\(revision)"), for: .a)
                #expect(prepared.completeUntil == expected)
            }
        }
    }

    @Test(arguments: [HistorySetting(), HistorySetting(hasTwoNames: true)])
    func `a promotion from a stop holds its source until a takeover`(setting: HistorySetting)
        async throws
    {
        try await withSites(setting) { sites in
            try await sites.hibernate(.a)
            #expect(try await sites.checkStart(of: .a).isFinal)
            try await sites.take(.promote(.a))
            #expect(try await sites.checkStart(of: .a).successor?.timeline.uid == "b")
            try await sites.take(.delete(.b))
            #expect(try await sites.checkStart(of: .a).successor?.timeline.uid == "b")
            try await sites.job(.a).takeOverWithoutBackup()
            let result = try await sites.checkStart(of: .a)
            #expect(result.successor == nil && result.isFinal)
            #expect(try sites.contents(of: 0).choice(.name).timeline?.id.uid == "a")
        }
    }

    @Test func `a promotion before a stop does not hold its source`() async throws {
        try await withSites(HistorySetting(hasTwoNames: true)) { sites in
            try await sites.take(.promote(.a))
            try await sites.hibernate(.a)
            let result = try await sites.checkStart(of: .a)
            #expect(result.successor == nil && result.isFinal)
        }
    }

    @Test func `a known promotion holds its source although the store has lost the marker`()
        async throws
    {
        try await withSites(HistorySetting(hasTwoNames: true)) { sites in
            try await sites.hibernate(.a)
            try await sites.take(.promote(.a))
            _ = try await sites.checkStart(of: .a)
            try sites.series(of: 0).store.remove("default/orders/timelines/b-1.promoted")
            #expect(try await sites.checkStart(of: .a).successor?.timeline.uid == "b")
            try await sites.job(.a).takeOverWithoutBackup()
            #expect(try await sites.checkStart(of: .a).successor == nil)
        }
    }

    private func withSites(_ setting: HistorySetting, _ body: (Sites) async throws -> Void)
        async throws
    {
        var host = JobHost()
        host.snapshots = { _ in SameSnapshots() }
        host.store = { spec in
            let folder = spec.folder ?? ""
            guard let store = try? FolderStore(folder.replacing(Sites.readOnly, with: "")) else {
                fatalError("cannot open \(folder)")
            }
            return folder.hasSuffix(Sites.readOnly) ? ReadOnlyStore(store: store) : store
        }
        try await JobHost.$current.withValue(host) {
            try await withMembers(1) { desk in
                let sites = try Sites(setting, like: try #require(try desk.cluster.record()))
                try await sites.take(.startEmpty(place: 0))
                try await body(sites)
            }
        }
    }
}

extension BackupSeries.Contents {
    /// All that the rules read and conclude, without revisions and times.
    fileprivate var records: [String] {
        func list(_ ids: [TimelineID]) -> String { "\(ids.map(\.uid).sorted())" }
        let begun = origins.values.map { origin in
            "\(origin.timeline): \(origin.cause) from \(list(origin.ancestors)), over "
                + "\(list(origin.replaces)), at \(list((origin.replacedAt ?? []).map(\.timeline)))"
        }
        let takeovers = notes.takeovers.map { takeover in
            "takeover \(takeover.number) by \(takeover.timeline) of "
                + list(takeover.replaces.map(\.timeline))
        }
        let markers = notes.promotions.map { "marker of \($0.timeline) from \($0.source)" }
        let reports = notes.times.flatMap(\.deleted.keys).map { "marker of \($0) deleted" }
        let deletions = notes.deleted.map { "\($0) deleted" }
        let latest = "latest: \(choice(.name).timeline?.id.uid ?? "none")"
        return [begun, takeovers, markers, reports, deletions, [latest]].joined().sorted()
    }
}
