import ClusterAPI
import ClusterModel
import Rules
import Testing

/// What the record and the status keep of declarations that are not in effect.
@Suite struct DeclaredStatusTests {
    private var record: ClusterRecord
    private var shop = UserResource(metadata: Metadata(name: "shop"))

    init() {
        var cluster = EtcdCluster(metadata: Metadata(name: "db"))
        cluster.spec.replicas = 1
        cluster.spec.backup.store.folder = "/backups"
        let slot = ClusterRecord.Slot(member: "db-0", domain: "db-peers.shop.svc")
        record = ClusterRecord(cluster: cluster, uid: "u", token: "t", slots: [slot], source: "")
        record.activity = .serving
        shop.spec.permissions = [Permission(.prefix("/shop/"), .readWrite)]
    }

    private func observe(_ users: [UserResource], at second: Int64 = 0) -> Observation {
        var seen = DryRun(of: record, ledBy: "db-0", at: Timestamp(seconds: second)).seen
        seen.users = DeclaredUsers(users, isComplete: true)
        return seen
    }

    private mutating func remember(_ seen: Observation) {
        record.apply(Fact.unrecorded(in: record, seen))
    }

    private mutating func ask(_ id: String) {
        shop.spec.restore = ClusterSpec.Restore()
        shop.spec.restore?.id = id
        shop.spec.restore?.backup = "b"
    }

    private func status(_ seen: Observation) -> ClusterStatus {
        ClusterModel.status(of: seen, plan: plan(seen), failure: nil, previous: nil)
    }

    @Test
    mutating func `a briefly missing EtcdUser stays managed and keeps its key restore history`() {
        ask("undo-1")
        var seen = observe([shop])
        seen.users.claimed = ["shop"]
        remember(seen)
        for second: Int64 in [1, 3] { remember(observe([], at: second)) }
        remember(observe([shop], at: 4))
        remember(observe([], at: 100))
        #expect(record.users?["shop"]?.rewinds == ["undo-1"])
        #expect(record.users?["shop"]?.isManaged == true)
        remember(observe([], at: 110))
        #expect(record.users == nil)
    }

    @Test
    mutating func `a recreated EtcdUser does not report its predecessor's restore status`() {
        var seen = observe([shop])
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.rewinds = ["shop": RewindStatus(id: "undo-1", .done, "restored 3 keys")]
        remember(seen)
        #expect(observe([shop]).rewindStatus(of: shop) == nil)
        ask("undo-1")
        #expect(observe([shop]).rewindStatus(of: shop)?.phase == .skipped)
    }

    @Test
    mutating func `a status warning names an EtcdUser whose manifest can no longer be read`() {
        remember(observe([shop]))
        var seen = observe([])
        seen.users.isComplete = false
        #expect(status(seen).warnings?.last?.hasSuffix(": shop") == true)
        seen.users.withdrawn = ["shop"]
        #expect(status(seen).warnings == nil)
    }

    @Test func `a Kubernetes object that cannot be applied sets the Stalled condition`() {
        var seen = observe([])
        seen.upkeepNotes = [Note(.unmet, .objectNotApplied, "NetworkPolicy db exists")]
        #expect(status(seen).condition(.ready)?.reason == "ObjectNotApplied")
        #expect(status(seen).condition(.stalled)?.status == .true)
    }

    @Test func `a cluster is not available without its Service`() {
        var seen = Orders.healthy()
        #expect(status(seen).condition(.available)?.status == .true)
        seen.serviceAbsence = "Service orders is missing"
        let available = status(seen).condition(.available)
        #expect(available?.status == .false)
        #expect(available?.reason == "NotServing")
        #expect(available?.message == "Service orders is missing")
    }

    @Test
    func `the status does not warn of unauthenticated access while etcd still has auth enabled`() {
        var seen = observe([])
        seen.specWarnings = ["spec.tls: \(EtcdCluster.openAccessWarning) the Pods"]
        seen.auth = AuthObservation()
        seen.auth?.isEnabled = true
        #expect(status(seen).warnings?.map { $0.contains("spec.auth.enabled") } == [true])
    }
}
