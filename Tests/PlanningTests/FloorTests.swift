import ClusterAPI
import ClusterModel
import Rules
import Testing

/// What a cluster with members below the floor may do (safety rule 41).
@Suite struct FloorTests {
    private static let restart = "to upgrade, run `etcd-operator rollout restart orders`"

    private func running(_ release: String, _ seen: Observation = Orders.healthy()) -> Observation {
        var seen = seen
        for index in seen.members.indices { seen.members[index].release = MemberRelease(release) }
        return seen
    }

    private func report(_ seen: Observation) -> ClusterStatus {
        status(of: seen, plan: plan(seen), failure: nil, previous: nil)
    }

    private func restoring(_ seen: Observation) -> Observation {
        var wanted = ClusterSpec.Restore()
        (wanted.id, wanted.backup) = ("back", "latest")
        var prepared = PreparedRestore(wanted, tried: Orders.now.wall)
        (prepared.snapshot, prepared.source) = ("restore/snapshot-1.db", "backup full-1")
        var seen = seen
        (seen.spec.restore, seen.prepared) = (wanted, prepared)
        return seen
    }

    /// What `rollout status` concludes once the operator has accepted the observed spec.
    private func progress(_ observed: Observation) -> RolloutProgress {
        let spec = observed.spec
        let seen = observed.with(record: { $0.accepted.spec = spec })
        var current = report(seen)
        current.observedGeneration = seen.known.accepted.metadata.generation
        return RolloutProgress(seen.known, current, isCurrent: true)
    }

    private func lost(_ release: String) -> Observation {
        var seen = restoring(running(release)).lost(1).lost(2)
        (seen.memberList, seen.quorumLostSince) = (nil, .zero)
        return seen.with(0) { $0.probe.verdict = .noLeader }
    }

    @Test(arguments: [
        ("0.4.0", true), ("0.4.9", true), ("<0.4.0", true), ("0.5.0", false), ("<0.6.0", false),
        ("0.10.0", false), ("1.0.0", false),
    ])
    func `the floor is 0.5.0`(text: String, isBelow: Bool) throws {
        let release = try #require(MemberRelease(text))
        #expect(release.isBelowFloor == isBelow)
        #expect(release.description == text)
    }

    @Test func `a cluster below the floor is Ready, and shows its release and the upgrade step`() {
        let status = report(running("0.4.0"))
        #expect(status.condition(.ready)?.status == .true)
        #expect(status.members.map(\.release?.description) == ["0.4.0", "0.4.0", "0.4.0"])
        #expect(status.warnings?.contains { $0.hasSuffix(Self.restart) } == true)
        #expect(report(running("0.5.0")).warnings?.isEmpty != false)
    }

    @Test func `a cluster below the floor starts, and rolls out while its restore is refused`() {
        let launch = MemberLaunchConfig(program: "old", sha256: "old", arguments: [])
        func configured(_ seen: Observation) -> Observation {
            seen.with { for index in 0..<3 { $0.members[index].launch = launch } }
        }
        let stopped = configured(
            running("0.4.0", Orders.cluster(Orders.record(.serving), running: false))
        )
        #expect(plan(stopped).steps.contains(.start(member: "orders-0", as: .existing)))
        var seen = restoring(configured(running("0.4.0")))
        seen.spec.restartedAt = "now"
        guard case .beginRollout? = plan(seen).steps.first else {
            Issue.record("\(plan(seen))")
            return
        }
    }

    @Test func `a restore is refused with the step that upgrades this cluster`() {
        #expect(!plan(restoring(running("0.5.0"))).steps.isEmpty)
        func refusal(_ change: (inout Observation) -> Void) -> String {
            var seen = restoring(running("0.4.0"))
            change(&seen)
            return plan(seen).notes.first { $0.reason == .restoreFailed }?.message ?? ""
        }
        #expect(plan(restoring(running("0.4.0"))).steps.isEmpty)
        let pending = "the restore will run after the upgrade unless spec.restore is removed"
        #expect(refusal { _ in }.hasSuffix("before 0.5.0; \(pending); \(Self.restart)"))
        #expect(refusal { $0.spec.image = "old" }.contains("to upgrade, set spec.image"))
        #expect(refusal { $0.spec.replicas = 0 }.contains("raise spec.replicas, then run"))
        let down = refusal { $0 = $0.with { $0.want(.down) } }
        #expect(down.contains("run `etcd-operator up orders`, then run"))
    }

    @Test func `without a quorum, the advice is a new cluster and never a rollout`() {
        var current = lost("0.5.0")
        current.spec.restore = nil
        #expect(plan(current).steps == [.rebuild(.beginRecovery)])
        let refused = plan(lost("0.4.0"))
        #expect(refused.steps.isEmpty && refused.blockedBy == .quorumLost)
        #expect(refused.reason.contains("restore NEW --from-file"))
        #expect(refused.notes.allSatisfy { !$0.message.contains("rollout restart") })
    }

    @Test func `without a quorum, backups are advised only if the cluster has a store`() {
        var seen = lost("0.4.0")
        #expect(!plan(seen).reason.contains("spec.restore.from.cluster"))
        seen.spec.backup.store.folder = "/backups"
        #expect(plan(seen).reason.contains("spec.restore.from.cluster: default/orders"))
    }

    @Test func `the restore command refuses a cluster below the floor, and names the way out`() {
        func obstacle(_ seen: Observation) -> String? {
            seen.known.floorObstacleToRestore(report(seen))
        }
        #expect(obstacle(running("0.5.0")) == nil)
        #expect(obstacle(running("0.4.0"))?.hasSuffix("before 0.5.0; \(Self.restart)") == true)
        #expect(obstacle(lost("0.4.0"))?.contains("restore NEW --from-file") == true)
        #expect(running("0.4.0").known.floorObstacleToRestore(nil) == nil)
    }

    @Test func `rollout status waits for the upgrade that a pending restore needs`() {
        func refusal(_ seen: Observation) -> RolloutProgress {
            .failed(report(seen).condition(.ready)?.message ?? "")
        }
        var seen = restoring(running("0.4.0"))
        #expect(progress(seen) == refusal(seen))
        seen.spec.restartedAt = "now"
        #expect(progress(seen) == .waiting("restore back will run once the members are upgraded"))
        let restarted = seen.with(record: { $0.applied.spec.restartedAt = "now" })
        #expect(progress(restarted) == refusal(restarted))
        var leaderless = lost("0.4.0")
        leaderless.spec.restartedAt = "now"
        #expect(progress(leaderless) == refusal(leaderless))
    }

    @Test func `rollout status ends at a lost quorum that needs a user`() throws {
        var seen = lost("0.4.0")
        (seen.spec.restore, seen.prepared) = (nil, nil)
        let stall = try #require(report(seen).condition(.stalled))
        #expect(stall.message.hasSuffix("Troubleshooting.md#members-are-too-old"))
        #expect(progress(seen) == .stalled(stall.message))
    }

    @Test func `rollout status ends at ReleaseTooOld, unless an upgrade is pending`() throws {
        var seen = running("<0.4.0")
        (seen.spec.auth.enabled, seen.auth) = (true, AuthObservation(isEnabled: false))
        let stall = try #require(report(seen).condition(.stalled))
        #expect(progress(seen) == .stalled(stall.message))
        seen.spec.restartedAt = "now"
        #expect(progress(seen) == .waiting("waiting for the members to be upgraded"))
    }

    @Test func `a restore that had stopped members below the floor is canceled`() {
        var recovery = Recovery(why: "restoring", at: Orders.now.wall)
        let seen = restoring(Orders.healthy())
        recovery.restore = seen.prepared
        let switching = seen.with { $0.beginRecovery(recovery, voters: []) }
        #expect(plan(running("0.4.0", switching)).steps == [.rebuild(.cancelRecovery)])
        #expect(plan(running("0.5.0", switching)).steps != [.rebuild(.cancelRecovery)])
    }

    @Test func `authentication is not turned on below the floor, but can be turned off`() {
        var seen = running("<0.4.0")
        (seen.spec.auth.enabled, seen.auth) = (true, AuthObservation(isEnabled: false))
        #expect(plan(seen).steps.isEmpty)
        #expect(report(seen).condition(.stalled)?.reason == "ReleaseTooOld")
        #expect(plan(running("0.5.0", seen)).steps == [.enableAuthentication])
        (seen.spec.auth.enabled, seen.auth) = (false, AuthObservation(isEnabled: true))
        #expect(plan(seen).steps == [.disableAuthentication])
    }

    @Test(arguments: [
        ("<0.4.0", true, true), ("0.4.0", true, true), ("0.5.0", false, false),
        ("<0.6.0", true, false), ("<0.6.0", false, true),
    ])
    func `a new member gets no program that may skip authentication`(
        release: String,
        trustsUnreported: Bool,
        isUnfit: Bool
    ) {
        var seen = running(release, Orders.joining())
            .with { $0.defaults.trustsUnreportedImages = trustsUnreported }
        seen.spec.replicas = 4
        seen.memberList?.entries.removeLast()
        seen = seen.verified
        #expect(seen.view.joinsWithCurrentProgram == isUnfit)
        #expect(plan(seen).steps == [.addLearner(member: "orders-3")])
        seen.spec.image = "old"
        seen = seen.with { $0.applied.spec.image = "old" }
        #expect(plan(seen).steps.isEmpty == isUnfit)
        #expect(plan(seen).notes.contains { $0.reason == .releaseTooOld } == isUnfit)
        let isCertain = plan(seen).notes.contains { $0.message.contains("spec.image is of a") }
        #expect(isCertain == (release == "<0.4.0"))
    }

    @Test func `a new cluster and a standby wait for a newer spec.image`() {
        var record = Orders.record(.planned, launched: false)
        record.applied.spec.image = "old"
        var new = running("<0.4.0", Orders.cluster(record, directory: .empty, running: false))
        new.spec.image = "old"
        #expect(plan(new).blockedBy == .releaseTooOld)
        record.members.removeLast(2)
        record.activity = .rebuilding(.standby(nil))
        var standby = running("<0.4.0", Orders.cluster(record, directory: .empty, running: false))
        (standby.spec.image, standby.spec.standby) = ("old", ClusterSpec.Standby())
        #expect(plan(standby).blockedBy == .releaseTooOld)
        #expect(plan(standby).reason.contains("set spec.image"))
        standby.spec.image = "new"
        #expect(plan(standby).steps == [.allocate(members: 1)])
    }
}
