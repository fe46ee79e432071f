import ClusterAPI
import ClusterModel
import Rules
import Testing

/// What `rollout status` concludes from the record and the status.
@Suite struct RolloutProgressTests {
    private var wanted: ClusterSpec.Restore {
        var restore = ClusterSpec.Restore()
        restore.id = "back"
        restore.backup = "latest"
        return restore
    }

    /// A healthy cluster whose accepted spec requests a restore.
    private func requested() -> Observation {
        var seen = Orders.healthy()
        seen.spec.restore = wanted
        let spec = seen.spec
        return seen.with(record: { $0.accepted.spec = spec })
    }

    private func restored(isDone: Bool) -> Observation {
        var restore = RestoreRecord(id: "back", begun: Orders.now.wall, source: "x", revision: 4)
        restore.isDone = isDone
        return requested().with(record: { $0.restores = [restore] })
    }

    private func observed(_ seen: Observation) -> ClusterStatus {
        var result = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        result.observedGeneration = seen.known.accepted.metadata.generation
        return result
    }

    private func progress(_ seen: Observation, isCurrent: Bool = true) -> RolloutProgress {
        RolloutProgress(seen.known, observed(seen), isCurrent: isCurrent)
    }

    @Test func `the third failed backup in a row is shown, although BackupHealthy is True`() {
        var seen = Orders.healthy()
        seen.backups = BackupObservation(store: "/b")
        let now = seen.now.wall
        seen.backups?.last = .init(
            name: "a",
            time: now,
            revision: 5,
            size: 1,
            incarnation: 1,
            generation: 1
        )
        seen.backups?.failures = 2
        seen.backups?.failure = "read-only file system"
        let generation = seen.known.accepted.metadata.generation
        #expect(observed(seen).backupStanding == "BackupTaken")
        #expect(progress(seen) == .complete(generation: generation))
        seen.backups?.failures = 3
        #expect(observed(seen).backupStanding == "BackupFailing")
        #expect(observed(seen).condition(.backupHealthy)?.status == .true)
        let warning = "BackupFailing: the last 3 backups have failed: read-only file system"
        #expect(progress(seen) == .complete(generation: generation, problems: [warning]))
    }

    @Test func `rollout status of zero replicas waits until the members have stopped`() {
        func scaledToZero(running: Bool, isPaused: Bool = false) -> Observation {
            var seen = Orders.cluster(Orders.record(.serving), running: running)
            (seen.spec.replicas, seen.spec.paused) = (0, isPaused)
            let spec = seen.spec
            return seen.with(record: { $0.accepted.spec = spec })
        }
        let serving = scaledToZero(running: true)
        #expect(progress(serving) == .waiting("waiting for the members to stop"))
        let paused = "the cluster is paused; set spec.paused to false to continue"
        #expect(progress(scaledToZero(running: true, isPaused: true)) == .waiting(paused))
        let generation = serving.known.accepted.metadata.generation
        #expect(progress(scaledToZero(running: false)) == .complete(generation: generation))
    }

    @Test func `rollout status waits while a restore's backup is being fetched`() {
        #expect(progress(requested()) == .waiting("fetching the backup"))
    }

    @Test func `a cluster is not ready when a restore is about to stop its members`() {
        var seen = requested()
        var prepared = PreparedRestore(wanted, tried: Orders.now.wall)
        prepared.snapshot = "restore/snapshot-1.db"
        seen.prepared = prepared
        #expect(plan(seen).steps == [.rebuild(.beginRestore(prepared))])
        #expect(observed(seen).condition(.ready)?.status == .false)
        #expect(progress(seen) == .waiting(plan(seen).reason))
    }

    @Test func `rollout status waits until the operator has recorded the restore as done`() {
        #expect(progress(restored(isDone: false)) == .waiting("waiting for restore back"))
        let seen = restored(isDone: true)
        #expect(progress(seen) == .complete(generation: seen.known.accepted.metadata.generation))
    }

    private static let spentWarning =
        "spec.restore is ignored, because restore back has already run: set a new "
        + "spec.restore.id to restore again, or remove spec.restore"

    /// The cluster after it has accepted each value of `spec.restore` in turn.
    private func edited(_ seen: Observation, _ edits: [ClusterSpec.Restore?]) -> Observation {
        var seen = seen
        for restore in edits {
            var cluster = seen.known.accepted
            cluster.spec.restore = restore
            seen = seen.with(record: { $0.accept(cluster) })
            seen.spec.restore = restore
        }
        return seen
    }

    private func warnsOfSpentID(_ seen: Observation) -> Bool {
        observed(seen).warnings?.contains(Self.spentWarning) == true
    }

    @Test func `an edit that adds a used restore ID gets a warning, and the cluster stays Ready`() {
        let seen = edited(restored(isDone: true), [nil, wanted])
        let generation = seen.known.accepted.metadata.generation
        #expect(warnsOfSpentID(seen))
        #expect(observed(seen).condition(.ready)?.status == .true)
        #expect(progress(seen) == .complete(generation: generation, problems: [Self.spentWarning]))
        #expect(plan(seen).steps.isEmpty)
    }

    @Test func `a restore that stays in the spec after it ran gets no warning`() {
        #expect(!warnsOfSpentID(edited(restored(isDone: true), [wanted])))
        let unused = edited(Orders.healthy(), [wanted])
        let done = restored(isDone: true).known.restores
        #expect(!warnsOfSpentID(unused.with(record: { $0.restores = done })))
    }

    @Test func `the warning about a used restore ID lasts until the ID is changed or removed`() {
        let seen = edited(restored(isDone: true), [nil, wanted])
        var renamed = wanted
        renamed.id = "again"
        #expect(warnsOfSpentID(edited(seen, [wanted])))
        #expect(!warnsOfSpentID(edited(seen, [renamed])))
        #expect(!warnsOfSpentID(edited(seen, [nil])))
    }

    @Test func `another point under a restore ID that an earlier cluster used gets a warning`() {
        let past = InheritedMetadata(restores: ["back"])
        let seen = requested().with(record: { $0.inherit(past, at: Orders.now.wall) })
        var moved = wanted
        moved.revision = 7
        #expect(!warnsOfSpentID(seen))
        #expect(warnsOfSpentID(edited(seen, [moved])))
        #expect(warnsOfSpentID(edited(seen, [nil, moved])))
    }

    @Test func `rollout status fails if a restore's backup cannot be fetched`() {
        var seen = requested()
        var prepared = PreparedRestore(wanted, tried: Orders.now.wall)
        prepared.failure = "no such backup"
        seen.prepared = prepared
        #expect(progress(seen) == .failed("cannot start restore back: no such backup"))
    }

    @Test func `rollout status says that a restore is waiting because the cluster is paused`() {
        var seen = requested()
        seen.spec.paused = true
        let message = "the cluster is paused; set spec.paused to false to continue"
        #expect(progress(seen) == .waiting(message))
    }

    @Test func `rollout status with a timeout waits out a stall, but not a halted rollout`() {
        #expect(RolloutProgress.stalled("no node").waitingOutStall == .waiting("stalled: no node"))
        #expect(RolloutProgress.failed("halted").waitingOutStall == .failed("halted"))
    }

    @Test func `rollout status keeps waiting while the cluster's status is stale`() {
        let seen = Orders.healthy()
        let waiting = RolloutProgress.waiting("waiting for the operator to reconcile the cluster")
        #expect(progress(seen, isCurrent: false) == waiting)
        var rebuilt = seen.known
        rebuilt.incarnation += 1
        #expect(RolloutProgress(rebuilt, observed(seen), isCurrent: true) == waiting)
    }
}
