import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Foundation
import ProcessesAndFiles
import TestKit
import Testing

/// What the jobs remove as days pass in a store.
extension BackupJobTests {
    /// Runs `body` while the store refuses snapshots with this error.
    private func refusing(_ kind: DiskError.Kind, _ body: () async throws -> Void) async throws {
        var host = JobHost()
        host.store = { spec in
            guard var store = try? FolderStore(spec.folder ?? "") else { fatalError("no store") }
            store.checkRoom = { _ throws(DiskError) in
                throw DiskError(kind, "write", "/store", reason: "refused")
            }
            return store
        }
        try await JobHost.$current.withValue(host, operation: body)
    }

    @discardableResult
    private func take(_ count: Int, _ desk: Desk, request: String? = nil) async throws -> [String] {
        var order = BackupJob.BackupOptions()
        order.request = request
        var names: [String] = []
        for _ in 0..<count { names.append(try await desk.job().run(order).name) }
        return names
    }

    private func fail(_ desk: Desk) async throws -> String {
        let error = await #expect(throws: OperatorError.self) { try await take(1, desk) }
        return error?.description ?? ""
    }

    @Test func `a full store frees itself a day after its retention is shortened`() async throws {
        try await withMembers(1) { desk in
            try desk.keepLast(8)
            try await take(8, desk)
            try await refusing(.noSpace) {
                #expect(try await fail(desk).contains("of this cluster's full backups; add space"))
                try desk.keepLast(3)
                // Store checks go on where no backup is due.
                for _ in 0..<5 { try desk.job().look(catchesUp: true) }
                #expect(try desk.contents().kept.count == 3)
                #expect(try desk.observed().roomWarning?.contains("room returns from") == true)
                try desk.pass(hours: 23)
                try desk.job().look(catchesUp: true)
                #expect(try desk.stored().count == 8)
                try desk.pass(hours: 2)
                try desk.job().look(catchesUp: true)
                #expect(try desk.stored().count == 3)
            }
            #expect(
                fileNames(in: desk.store + "/default/orders").allSatisfy { !$0.contains("clock") }
            )
            try await take(1, desk)
            #expect(try desk.observed().roomWarning == nil)
        }
    }

    @Test(arguments: [DiskError.Kind.noSpace, .permissionDenied])
    func `while backups fail, old ones expire only if the store is full`(kind: DiskError.Kind)
        async throws
    {
        try await withMembers(1) { desk in
            try desk.change { $0.accepted.spec.backup.retention.policy = .window }
            var host = JobHost()
            let past = Clocks.machine.wallNow().advanced(by: .seconds(-40 * 86_400))
            host.clocks = Clocks(monotonicNow: Clocks.machine.monotonicNow, wallNow: { past })
            try await JobHost.$current.withValue(host) { _ = try await take(5, desk) }
            try desk.pass(hours: 40 * 24)
            try await refusing(kind) {
                for _ in 0..<4 { _ = try await fail(desk) }
            }
            #expect(try desk.contents().kept.count == (kind == .noSpace ? 3 : 5))
            // None has had its day of grace.
            #expect(try desk.stored().count == 5)
        }
    }

    @Test(arguments: [true, false])
    func `a lost machine's backups expire in a new cluster, and are reported in an older one`(
        isNew: Bool
    ) async throws {
        try await withMembers(1) { desk in
            try desk.keepLast(3)
            let daily = try Schedule(parsing: "@daily")
            try desk.change { $0.accepted.spec.backup.schedule = daily }
            let old = try await take(3, desk)
            try desk.recover(daysAgo: 8, expiresAncestors: isNew)
            try await take(6, desk)
            try desk.pass(hours: 25)
            try await take(1, desk)
            #expect(try desk.stored().filter(old.contains) == (isNew ? [] : old))
            #expect(try desk.observed().succession?.leftovers?.map(\.count) == (isNew ? nil : [3]))
            #expect(try desk.contents().choice(.name).timeline?.id.uid == "next")
        }
    }

    @Test func `a cluster that continues backups under their name takes over their defaults`()
        async throws
    {
        try await withMembers(1) { desk in
            try desk.change { record in
                record.defaults.spec.healing.leases = .keep
                (record.defaults.expiresTimelines, record.defaults.ownsAllUsers) = (false, true)
            }
            try await take(1, desk)
            let contents = try desk.contents()
            let last = try #require(contents.backups.last)
            var next = Sample.record(.planned)
            next.apply([.inheritance(InheritedMetadata(from: last.timeline, in: contents))])
            #expect(!next.defaults.spec.tls.isEnabled)
            #expect(next.defaults.spec.healing.leases == .keep && !next.defaults.expiresTimelines)
            // Its users may not be declared yet.
            #expect(!next.defaults.ownsAllUsers)
        }
    }

    @Test func `a cluster that continues manual backups of 0.5.0 gets no schedule`() async throws {
        try await withMembers(1) { desk in
            try await take(1, desk)
            var contents = try desk.contents()
            let timeline = try #require(contents.backups.last).timeline
            let new = InheritedMetadata(from: timeline, in: contents).defaults
            #expect(new?.spec.backup == ClusterDefaults.current.spec.backup)
            contents.backups[0].defaults = nil
            let old = InheritedMetadata(from: timeline, in: contents).defaults
            #expect(old?.spec.backup == ClusterSpec.Backup())
        }
    }

    @Test func `a store that a lost machine has filled frees itself, and keeps the restored data`()
        async throws
    {
        try await withMembers(1) { desk in
            try desk.keepLast(8)
            let daily = try Schedule(parsing: "@daily")
            try desk.change { $0.accepted.spec.backup.schedule = daily }
            let old = try await take(8, desk)
            try desk.recover(daysAgo: 8, expiresAncestors: true)
            try desk.keepLast(3)
            try await refusing(.noSpace) {
                for _ in 0..<5 { _ = try await fail(desk) }
                try desk.pass(hours: 25)
                _ = try await fail(desk)
            }
            #expect(try desk.stored() == Array(old.suffix(3)))
            #expect(try desk.contents().choice(.name).timeline?.id.uid == "next")
        }
    }

    @Test func `a source whose backups fail shows life, so that a practice is not latest`()
        async throws
    {
        try await withMembers(1) { desk in
            try await take(1, desk)
            let source = try #require(try desk.cluster.record())
            let (state, aside) = (desk.cluster.backups.path, desk.cluster.path + "/aside")
            try FileManager.default.copyItem(atPath: state, toPath: aside)
            try desk.recover(daysAgo: 0, expiresAncestors: true)
            try await take(1, desk)
            #expect(try desk.contents().choice(.name).conflict == nil)

            try FileManager.default.removeItem(atPath: state)
            try FileManager.default.moveItem(atPath: aside, toPath: state)
            try desk.change { $0 = source }
            try desk.pass(hours: 1)
            try await refusing(.noSpace) {
                _ = try await fail(desk)
                try await desk.job().checkStores()
            }
            #expect(try desk.contents().choice(.name).conflict != nil)
        }
    }

    @Test func `a requested backup expires only once it is known not to be declared`() async throws
    {
        try await withMembers(1) { desk in
            try desk.keepLast(3)
            try await take(1, desk, request: "declared")
            try await take(1, desk, request: "generated")
            func kept(declaring names: [String]?) async throws -> [String] {
                try desk.cluster.save(keptRequests: names)
                try await take(3, desk)
                return try desk.contents().kept.compactMap(\.request).sorted()
            }
            #expect(try await kept(declaring: nil) == ["declared", "generated"])
            #expect(try await kept(declaring: ["declared"]) == ["declared"])
            #expect(try await kept(declaring: nil) == ["declared"])
            #expect(try await kept(declaring: []) == [])
        }
    }

    @Test
    func `an EtcdBackup stays fulfilled after its backup has expired and its machine is lost`()
        async throws
    {
        try await withMembers(1) { desk in
            try desk.keepLast(3)
            try desk.cluster.save(keptRequests: [])
            let expired = try await take(1, desk, request: "old")
            try await take(3, desk)
            #expect(try desk.observed().requested["old"]?.isGone == true)
            try desk.pass(hours: 25)
            let kept = try await take(1, desk, request: "recent")
            #expect(try !desk.stored().contains(expired[0]))

            try desk.recover(daysAgo: 0, expiresAncestors: true)
            try await take(1, desk, request: "recent")
            let requested = try desk.observed().requested
            #expect(requested.mapValues(\.name) == ["old": expired[0], "recent": kept[0]])
            #expect(requested.compactMapValues(\.isGone) == ["old": true])
        }
    }
}

extension BackupJobTests.Desk {
    fileprivate func change(_ body: (inout ClusterRecord) -> Void) throws {
        var record = try #require(try cluster.record())
        body(&record)
        try cluster.save(record)
    }

    fileprivate func observed() throws -> BackupObservation {
        let record = try #require(try cluster.record())
        return try #require(cluster.observedBackups(record.accepted.spec.backup))
    }

    /// Makes every object in the store older.
    fileprivate func pass(hours: Double) throws {
        let files = FileManager.default
        for name in try files.subpathsOfDirectory(atPath: store) {
            let path = "\(store)/\(name)"
            let time = try #require(
                try files.attributesOfItem(atPath: path)[.modificationDate] as? Date
            )
            try files.setAttributes([.modificationDate: time - hours * 3600], ofItemAtPath: path)
        }
    }

    /// Loses the local state, and continues as a new cluster that was restored from `latest`.
    fileprivate func recover(daysAgo: Int, expiresAncestors: Bool) throws {
        let contents = try contents()
        let last = try #require(contents.backups.last)
        let began = Clocks.machine.wallNow().advanced(by: .seconds(-86_400 * daysAgo))
        var origin = TimelineOrigin(TimelineID(uid: "next", incarnation: 2), .restore, began: began)
        origin.parent = .init(
            cluster: "default/orders",
            timeline: last.timeline,
            backup: last.name,
            revision: last.revision
        )
        (origin.ancestors, origin.replaces) = ([last.timeline], [last.timeline])
        origin.replacedAt = contents.ends
        try FileDisk().removeAll(cluster.backups.path)
        try change { record in
            (record.uid, record.incarnation, record.origins) = ("next", 2, [origin])
            record.predecessors = [last.uid]
            record.defaults.expiresAncestors = expiresAncestors
        }
    }
}
