import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct BootstrapTests {
    @Test
    func `rule 11: a bootstrap allocates members, starts them, and completes once they serve`() {
        #expect(plan(Orders.fresh()).steps == [.allocate(members: 3)])

        let planned = Orders.cluster(
            Orders.record(.planned, launched: false),
            directory: .gone,
            running: false
        )
        #expect(
            plan(planned).steps == [
                .begin, .start(member: "orders-0", as: .new), .start(member: "orders-1", as: .new),
                .start(member: "orders-2", as: .new),
            ]
        )

        let serving = Orders.cluster(Orders.record(.bootstrapping))
        #expect(plan(serving).steps == [.markBootstrapped])
        #expect(plan(serving.with { $0.activity = .serving }).steps.isEmpty)
    }

    @Test func `only a new, empty cluster is refused on NFS, until it is annotated`() {
        let key = "etcd-operator.dev/allow-nfs"
        let record = Orders.record(.planned, launched: false)
        let seen = Orders.cluster(record, directory: .gone, running: false)
            .with(1) { $0.isOnNFS = true }
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .dataOnNFS)
        #expect(plan(seen).reason.contains(key))
        let allowed = seen.with { $0.accepted.metadata.annotations[key] = "true" }
        #expect(plan(allowed).steps.first == .begin)

        var (clone, restore) = (seen, ClusterSpec.Restore())
        (restore.id, restore.backup) = ("clone", "latest")
        clone.spec.restore = restore
        #expect(!plan(clone).notes.map(\.reason).contains(.dataOnNFS))
        let stopped = Orders.cluster(Orders.record(.serving), running: false)
        #expect(plan(stopped.with(1) { $0.isOnNFS = true }).steps == plan(stopped).steps)
    }

    @Test func `rule 11: the status publishes endpoints only after the bootstrap`() {
        for (phase, count) in [(Activity.bootstrapping, 0), (.serving, 3)] {
            let seen = Orders.cluster(Orders.record(phase))
            let status = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
            #expect(status.endpoints.count == count)
        }
    }

    @Test func `rule 11: files or processes left by earlier members prevent a bootstrap`() {
        for leftover in ["members/orders-0 exists", "trash exists", "process 99 runs"] {
            var seen = Orders.fresh()
            seen.leftovers = [leftover]
            #expect(plan(seen).steps.isEmpty)
            #expect(plan(seen).notes.map(\.reason) == [.bootstrapRefused])
        }
    }

    @Test
    func `a lost cluster record is rebuilt if its copies in the members' directories agree`() {
        var seen = Orders.fresh()
        seen.leftovers = ["members/orders-0 exists"]
        seen.rebuilt = Orders.record(.serving)
        #expect(plan(seen).steps == [.rebuildRecord(Orders.record(.serving))])
    }

    @Test
    func `after the cluster record is rebuilt, new members do not reuse removed members' names`() {
        var record = Orders.record(.serving)
        record.passOver(["orders-1", "orders-7", "orders-x", "others-9", "orders-", "orders"])
        #expect(record.nextOrdinal == 8)
        record.passOver(["orders-\(Int.max)", "orders-99999999999999999999"])
        #expect(record.nextOrdinal == 8)
    }

    @Test func `rule 11: existing data or a process of any member blocks the whole bootstrap`() {
        let planned = Orders.cluster(
            Orders.record(.planned, launched: false),
            directory: .gone,
            running: false
        )
        for state in [DirectoryState.intact, .foreign("x"), .unknown("x"), .damaged("x")] {
            #expect(plan(planned.with(1) { $0.directory = state }).steps.isEmpty)
        }
        let running = planned.with(2) { $0.process = .running(processID: 4, since: .zero) }
        #expect(plan(running).steps.isEmpty)
    }

    @Test func `rule 11: a member that started once but has no WAL is not bootstrapped again`() {
        let seen = Orders.cluster(Orders.record(.bootstrapping), directory: .empty, running: false)
            .with { $0.members[0].hasLog = true }
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.allSatisfy { $0.reason == .bootstrapRefused })
        let gone = Orders.cluster(Orders.record(.bootstrapping), directory: .gone, running: false)
        #expect(plan(gone.ended(0, .failed(code: 1, lastWords: ""))).steps.isEmpty)
    }

    @Test func `rule 11: a first start observed to fail before writing any data is retried`() {
        let seen = Orders.cluster(Orders.record(.bootstrapping), directory: .empty, running: false)
            .ended(1, .portInUse("listen tcp: address already in use"), served: false)
        #expect(plan(seen).steps == [.resetFailedStart(member: "orders-1")])
        let again = seen.with { $0.members[1].launched = false }
        #expect(plan(again).steps == [.start(member: "orders-1", as: .new)])
        // A member that served, had a WAL or was stopped on purpose has not failed to start.
        let served = Orders.cluster(
            Orders.record(.bootstrapping),
            directory: .empty,
            running: false
        )
        .ended(1, .signal(9), served: true)
        #expect(plan(served).steps.isEmpty)
        #expect(plan(seen.with { $0.members[1].hasLog = true }).steps.isEmpty)
        let stopped = Orders.cluster(
            Orders.record(.bootstrapping),
            directory: .empty,
            running: false
        )
        .ended(1, .stopped, served: false)
        #expect(plan(stopped).steps.isEmpty)
        let unseen = Orders.cluster(
            Orders.record(.bootstrapping),
            directory: .empty,
            running: false
        )
        .ended(1, .unseen(lastWords: ""), witnessed: false).with { $0.members[0].hasLog = true }
        #expect(plan(unseen).steps.isEmpty)
    }

    @Test(arguments: [DirectoryState.empty, .gone, .damaged("crc")])
    func `rule 11: a member that loses its WAL in bootstrap is replaced, not restarted empty`(
        state: DirectoryState
    ) {
        let seen = Orders.cluster(Orders.record(.bootstrapping)).ended(1, .unseen(lastWords: ""))
            .with(1) { $0.directory = state }
        #expect(plan(seen).steps == [.markBootstrapped])
        // From then on it is treated like any member that has lost its data.
        let later = seen.with { $0.activity = .serving }
        #expect(plan(later).steps.map(\.description) == ["mark orders-1 for removal"])
        // The directory is unreadable, or the others are not known to be a quorum.
        #expect(plan(seen.with(1) { $0.directory = .unknown("EIO") }).steps.isEmpty)
        let two = seen.hanging(2, for: .seconds(1))
        #expect(plan(two).steps.isEmpty && plan(two).blockedBy != nil)
    }

    /// `simulate --world operators --seed 73001617`: the record is lost, and the members' copies do
    /// not yet say that the cluster serves.
    @Test(arguments: [DirectoryState.empty, .gone, .damaged("crc")])
    func `rule 5: a majority that loses its WALs during bootstrap triggers a recovery`(
        state: DirectoryState
    ) {
        var seen = Orders.cluster(Orders.record(.bootstrapping)).hanging(0, for: .seconds(9))
            .lost(1, state).lost(2, state)
        seen.memberList = nil
        #expect(plan(seen).steps == [.markBootstrapped])
        // From then on it is an ordinary quorum loss, and no member is bootstrapped again.
        var later = seen.with { $0.activity = .serving }
        later.quorumLostSince = .zero
        #expect(plan(later).steps == [.rebuild(.beginRecovery)])
        #expect(plan(seen.lost(0, state)).steps.isEmpty)
        #expect(plan(seen.with(1) { $0.directory = .unknown("EIO") }).steps.isEmpty)
        #expect(plan(seen.with { $0.members[1].launched = false }).steps != [.markBootstrapped])
    }

    @Test
    func `a resumed bootstrap starts a never-started member with initial-cluster-state new`() {
        let seen = Orders.cluster(Orders.record(.bootstrapping))
            .with { $0.members[2].launched = false }
            .with(2) {
                $0.directory = .gone
                $0.process = .none
                $0.probe = Probe(.exited)
            }
        #expect(plan(seen).steps == [.start(member: "orders-2", as: .new)])
    }

    @Test func `a bootstrap completes only when every member has a WAL and a quorum serves`() {
        let seen = Orders.cluster(Orders.record(.bootstrapping))
        #expect(plan(seen.with(0) { $0.directory = .empty }).steps.isEmpty)
        let one = seen.with(0) { $0.probe = Probe(.noLeader) }
        #expect(plan(one).steps == [.markBootstrapped])
        #expect(plan(one.with(1) { $0.probe = Probe(.noLeader) }).steps.isEmpty)
        var unlisted = seen
        unlisted.memberList = nil
        #expect(plan(unlisted).steps.isEmpty)
    }

    @Test func `no cluster is created if replicas is 0 or its spec has gone missing`() {
        var seen = Orders.fresh()
        seen.spec.replicas = 0
        #expect(plan(seen).steps.isEmpty)
        var vanished = Orders.fresh()
        vanished.missing = SpecMissing(lasting: .zero, sourceReadable: true, vanishedTogether: 1)
        #expect(plan(vanished).steps.isEmpty && plan(vanished).blockedBy == .notDeclared)
    }

    @Test func `member and cluster IDs are computed in advance exactly as etcd computes them`() {
        // What etcd 3.4.23 printed for these flags.
        let one = ExpectedIdentity(peerURLs: ["http://localhost:2380"], token: "etcd-cluster")
        #expect(one.memberIDs == ["8e9e05c52164694d"])
        #expect(one.clusterID == "cdf818194e3a8c32")
    }
}
