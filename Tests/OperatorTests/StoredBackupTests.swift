import Adapters
import Backup
import ClusterAPI
import ClusterModel
import DiskIO
import EtcdProto
import Foundation
import TestKit
import Testing

/// What earlier releases wrote to a backup store, besides keys, opens intact. `record_ledger` in
/// `Tests/FixtureTools/make-fixture` declares the users `shop` and `former`, writes revision 2,
/// deletes `former`, writes revision 3, and stops the cluster.
@Suite struct StoredBackupTests {
    static let releases = ["65faf0b6"] + releasesWithPromotions
    /// They also number the histories of an external etcd, and report checks in heartbeats.
    static let releasesWithPromotions = ["512585be"] + releasesWithClocks
    /// They also leave clock objects, and take a name over when they start empty.
    static let releasesWithClocks = ["5f462170"] + releasesWithRevocations
    /// They also record the default TLS mode and backups, and the policy `AcceptLoss`.
    static let releasesWithRevocations = ["76ebbee2"]
    static let clusters = ["ledger", "ledger-encrypted"]

    @Test(arguments: releases, clusters)
    func `heartbeats written by an earlier release keep every field when decoded`(
        release: String,
        name: String
    ) async throws {
        let stored = try await StoredCase(name, of: release)
        defer { stored.directory.remove() }
        let uid = stored.record.uid
        let path = "\(stored.storePath)/default/\(name)/heartbeats/\(uid)"
        let files = fileNames(in: path).sorted()
        let numbers = try stored.series.heartbeatNumbers(of: uid)
        #expect(numbers.count == files.count)
        var heartbeats: [Heartbeat] = []
        for (number, file) in zip(numbers, files) {
            let heartbeat = try #require(try stored.series.heartbeat(number, of: uid))
            let old = String(decoding: try readFile("\(path)/\(file)"), as: UTF8.self)
            let new = String(decoding: JSON.encode(heartbeat, pretty: true), as: UTF8.self)
            #expect(new == old)
            #expect(heartbeat.timeline == stored.record.timeline)
            heartbeats.append(heartbeat)
        }

        let contents = try stored.series.contents()
        let base = try #require(contents.backups.first)
        let first = try #require(heartbeats.first)
        #expect(first.state == .saved)
        #expect(first.backup == base.name)

        let logging = try #require(heartbeats.dropLast().last)
        #expect(logging.state == .logging)
        #expect(logging.nextSeconds == 60)
        #expect(logging.users == 18)
        #expect(logging.ledger == 3)

        let last = try #require(heartbeats.last)
        let segments: [String] = contents.deltas.map(\.fileName).sorted()
        #expect(last.state == .stopped)
        #expect(last.saved == 3)
        #expect(last.segments == segments)
        guard Self.releasesWithPromotions.contains(release) else { return }
        #expect(logging.flushSeconds == 1)
        #expect(last.checked?.revision == 3)
        #expect(last.checked?.authRevision == 18)
        #expect(last.ledgerNumber == 2)
    }

    @Test(arguments: releases, clusters)
    func `the managed and deleted users are read from an earlier release's backup store`(
        release: String,
        name: String
    ) async throws {
        let stored = try await StoredCase(name, of: release)
        defer { stored.directory.remove() }
        let contents = try stored.series.contents()
        let uid = stored.record.uid
        let found = try stored.series.ledger(of: uid, for: nil, in: contents, stored.ring)
        #expect(found.problem == nil)
        let ledger = try #require(found.ledger)
        let granted = [Permission(.prefix("/shop/"), .readWrite), Permission(.key("motd"), .read)]
        #expect(ledger.users == ["shop": UserLedger.Entry(permissions: granted)])
        #expect(ledger.deleted == ["former"])
        #expect(stored.record.ledger == ledger)
    }

    @Test(arguments: releases, clusters)
    func `an earlier release's delta log yields the etcd users and roles at a given revision`(
        release: String,
        name: String
    ) async throws {
        let stored = try await StoredCase(name, of: release)
        defer { stored.directory.remove() }
        let contents = try stored.series.contents()
        let base = try #require(contents.backups.first)
        let points: [(revision: Int64, authRevision: UInt64, declared: [String])] = [
            (2, 16, ["former", "shop"]), (3, 18, ["shop"]),
        ]
        for point in points {
            let choice = UsersChoice(at: .revision(point.revision), from: base, in: contents)
            let object = try #require(choice.object)
            let delta = try stored.series.read(object, stored.ring)
            let users: [String] = point.declared + ["etcd-operator", "root"]
            let roles: [String] = point.declared.map { "etcd-operator.dev/\($0)" } + ["root"]
            #expect(delta.authRevision == point.authRevision)
            #expect(keys(in: "authUsers", of: delta) == Set(users))
            #expect(keys(in: "authRoles", of: delta) == Set(roles))
        }
    }

    /// See `record_promotions`.
    @Test(arguments: releasesWithPromotions)
    func `an earlier release's promotion marker names the successor, and whether it was deleted`(
        release: String
    ) async throws {
        let stored = try await StoredCase("superseded", of: release)
        defer { stored.directory.remove() }
        let contents = try stored.series.contents()
        let promotions: [Promotion] = contents.notes.promotions.sorted { $0.cluster < $1.cluster }
        let clusters: [String] = promotions.map(\.cluster)
        try #require(clusters == ["default/practice", "default/successor"])
        for promotion in promotions {
            #expect(promotion.source == stored.record.timeline)
            #expect(promotion.timeline.incarnation == 1)
        }
        #expect(contents.notes.times.flatMap(\.deleted.keys) == [promotions[0].timeline])

        let source = try #require(contents.timelines.first)
        #expect(source.successors.filter { !$0.isDeleted }.map(\.cluster) == [clusters[1]])
        #expect(contents.choice(.name) == TimelineChoice.promoted(source))
    }

    /// See `record_replaced`.
    @Test(arguments: releasesWithPromotions)
    func `an external etcd's history numbers are read from an earlier release's backups`(
        release: String
    ) async throws {
        let stored = try await StoredCase("replaced", of: release)
        defer { stored.directory.remove() }
        let contents = try stored.series.contents()
        let timelines: [Timeline] = contents.timelines
        let numbers: [Int] = timelines.map(\.historyNumber)
        let revisions: [Int64] = timelines.map(\.revision)
        try #require(numbers == [1, 2])
        #expect(revisions == [3, 1003])
        #expect(timelines[0].origin?.isFromSnapshot == nil)
        #expect(timelines[1].origin?.isFromSnapshot == true)
        #expect(contents.choice(.name).timeline?.id == stored.record.timeline)
        #expect(stored.record.incarnation == 2)
    }

    /// See `record_empty_start`.
    @Test(arguments: releasesWithClocks)
    func `an earlier release's empty start is latest, and its clock object is no backup`(
        release: String
    ) async throws {
        let stored = try await StoredCase("restarted", of: release)
        defer { stored.directory.remove() }
        func clocks() -> Int {
            fileNames(in: "\(stored.storePath)/default/restarted").count { $0.hasPrefix("clock-") }
        }
        #expect(clocks() == 1)
        let contents = try stored.series.contents()
        #expect(contents.notes.takeovers.map(\.timeline) == [stored.record.timeline])
        #expect(contents.notes.takeovers.flatMap(\.replaces).map(\.revision) == [2])
        #expect(contents.choice(.name).timeline?.id == stored.record.timeline)
        #expect(contents.timelines.count == 2 && contents.unreadable.isEmpty)
        #expect(try stored.series.readClock(name: "next") != nil)
        #expect(clocks() == 0)
    }

    private func keys(in bucket: String, of delta: Delta) -> Set<String> {
        let rows = delta.authRows.filter { $0.bucket == bucket }
        return Set(rows.map { String(decoding: $0.key, as: UTF8.self) })
    }
}

/// The backup store and the record of one case of a release's archive.
private struct StoredCase {
    let directory: TemporaryDirectory
    let storePath: String
    let series: BackupSeries
    let record: ClusterRecord
    let ring: KeyRing

    init(_ name: String, of release: String) async throws {
        let store = "cases/\(name)/backups"
        let recordFile = "cases/\(name)/state/clusters/default/\(name)/cluster.json"
        directory = try await unpackRelease(release, only: [store, recordFile, "backup.key"])
        let root = directory.path
        storePath = "\(root)/\(store)"
        series = BackupSeries(of: ClusterName(name: name), in: try FolderStore(storePath))
        record = try StateFile.decode(ClusterRecord.self, from: readFile("\(root)/\(recordFile)"))
        if name.hasSuffix("-encrypted") {
            ring = try KeyRing(readingFrom: "\(root)/backup.key", on: FileDisk())
        } else {
            ring = KeyRing.none
        }
    }
}
