import ClusterAPI
import ClusterModel
import OperatorSimulator
import Testing

/// The simulators' check that a remedy's command would be accepted.
@Suite struct AcceptanceTests {
    /// Whether a serving cluster with a backup store accepts the remedy, after the change.
    private func accepts(
        _ remedy: Remedy,
        after change: (inout ClusterRecord, inout ClusterSpec) -> Void = { _, _ in }
    ) -> Bool {
        var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        cluster.spec.backup.store.folder = "/backups"
        var record = ClusterRecord(
            cluster: cluster,
            uid: "own",
            token: "orders-own",
            slots: [.init(address: "127.0.0.1", block: 23_790, number: 0)],
            source: "/specs/orders.yaml"
        )
        record.activity = .serving
        change(&record, &cluster.spec)
        let now = Instant(monotonic: .zero, wall: Timestamp(seconds: 0))
        var seen = Observation(name: record.cluster, spec: cluster.spec, now: now)
        seen.record = .read(record)
        return remedy.refusal(in: seen) == nil
    }

    @Test func `advice to upgrade must edit a pinned image`() {
        let restart = Remedy.upgradeMembers(isPinned: false, hasStore: false)
        #expect(accepts(restart))
        #expect(!accepts(restart) { _, spec in spec.image = "old" })
    }

    @Test(arguments: [
        Remedy.takeOverOrDeleteCluster, .takeOverFromOtherCluster, .deleteDamagedBackup("full-1"),
        .deleteUnencryptedBackups, .deleteBackupsOfEarlierCluster(uid: "earlier"),
        .upgradeMembers(isPinned: false, hasStore: true),
    ])
    func `advice about backups needs a backup store`(remedy: Remedy) {
        #expect(accepts(remedy))
        #expect(!accepts(remedy) { _, spec in spec.backup.store.folder = nil })
    }

    @Test func `advice is refused where its command refuses the cluster`() {
        #expect(!accepts(.takeOverOrDeleteCluster) { record, _ in record.activity = .planned })
        #expect(!accepts(.deleteBackupsOfEarlierCluster(uid: "own")))
        let restore = Remedy.restoreOrRecreate(backup: "full-1")
        #expect(accepts(restore))
        #expect(!accepts(restore) { record, _ in record.activity = .external })
    }
}
