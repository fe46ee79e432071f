import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Which data a recovery uses, and when it turns to another source.
@Suite struct RecoveryDecisionTests {
    /// Five stopped voters, of which only orders-0 and orders-1 have their data.
    private func recovering(_ change: (inout Recovery) -> Void = { _ in }) -> Observation {
        var recovery = Recovery(why: "a majority is lost", at: Orders.now.wall)
        change(&recovery)
        var seen = Orders.voters(5).ended(0).ended(1).lost(2).lost(3).lost(4)
        seen.memberList = nil
        return seen.with { $0.advance(.beginSwitch(recovery)) }
    }

    private func salvaging(failures: Int) -> Observation {
        recovering { recovery in
            recovery.phase = .salvaging
            recovery.source = .init(
                survivor: "orders-0",
                lastTerm: 2,
                lastIndex: 7,
                undecided: 0,
                token: "t"
            )
            recovery.failedSalvages = failures
            recovery.lastFailure = .init(message: "killed", isDamage: false)
        }
    }

    private func restore(id: String) -> ClusterSpec.Restore {
        var restore = ClusterSpec.Restore()
        restore.id = id
        restore.backup = "latest"
        return restore
    }

    @Test func `a recovery reads the WALs only once every member has stopped`() {
        #expect(needsWALEnds(recovering()))
        #expect(plan(recovering()).steps.isEmpty)
        let running = recovering().with(0) { $0.process = .running(processID: 7, since: .zero) }
        #expect(!needsWALEnds(running))
        #expect(!needsWALEnds(Orders.healthy()))
    }

    @Test
    func `a recovery uses the data of the member with the highest term, then the highest index`() {
        let byTerm = recovering().withWALs([0: (2, 9), 1: (3, 4)])
        #expect(plan(byTerm).steps == [.rebuild(.chooseSurvivor(member: "orders-1"))])
        let byIndex = recovering().withWALs([0: (3, 5), 1: (3, 4)])
        #expect(plan(byIndex).steps == [.rebuild(.chooseSurvivor(member: "orders-0"))])
    }

    @Test(arguments: [
        (MemberRemoval.Cause.dataDiffers, "orders-0"), (.removed, "orders-0"),
        (.scaledDown, "orders-1"),
    ])
    func `a recovery prefers another member's data to that of a diverged or hand-removed member`(
        cause: MemberRemoval.Cause,
        chosen: String
    ) {
        let seen = recovering().withWALs([0: (2, 1), 1: (3, 4)]).with { record in
            record.update("orders-1") {
                $0.departure = MemberRemoval(cause, "", at: Orders.now.wall)
            }
        }
        #expect(plan(seen).steps == [.rebuild(.chooseSurvivor(member: chosen))])
    }

    @Test(arguments: [MemberRemoval.Cause.dataDiffers, .removed])
    func `a recovery uses a diverged or hand-removed member's data if no other member has any`(
        cause: MemberRemoval.Cause
    ) {
        let seen = recovering().lost(0).withWALs().with { record in
            record.update("orders-1") {
                $0.departure = MemberRemoval(cause, "", at: Orders.now.wall)
            }
        }
        #expect(plan(seen).steps == [.rebuild(.chooseSurvivor(member: "orders-1"))])
    }

    @Test func `a recovery abandons its source member when that member's data is found damaged`() {
        let seen = salvaging(failures: 0).with(0) { $0.directory = .damaged("crc") }
        #expect(plan(seen).steps == [.rebuild(.abandonSurvivor(damage: nil))])
    }

    @Test
    func `a recovery's snapshot is lost with the source member's volume only on Kubernetes`() {
        let salvaged = Recovery.SourceSnapshot(snapshot: "s", hasHash: true, revision: 5, bump: 0)
        let local = salvaging(failures: 0).lost(0).with { record in
            record.updateRecovery {
                $0.phase = .building
                $0.salvaged = salvaged
            }
        }
        #expect(plan(local).steps == [.rebuild(.buildSeed)])
        let inPods = local.with { record in
            let slot = ClusterRecord.Slot(member: "orders-0", domain: "d.svc")
            let id = record.members[0].id
            record.members[0] = ClusterRecord.Member(
                name: "orders-0",
                ordinal: 0,
                slot: slot,
                id: id
            )
        }
        #expect(plan(inPods).steps == [.rebuild(.abandonSurvivor(damage: nil))])
    }

    @Test
    func `a recovery abandons a member after 60 failed snapshots, if it has another data source`() {
        let abandon = [Step.rebuild(.abandonSurvivor(damage: "cannot snapshot its data: killed"))]
        #expect(plan(salvaging(failures: 59)).steps == [.rebuild(.salvage)])
        #expect(plan(salvaging(failures: 60)).steps == abandon)
        var alone = salvaging(failures: 60).lost(1)
        #expect(plan(alone).steps == [.rebuild(.salvage)])
        alone.spec.restore = restore(id: "r1")
        #expect(plan(alone).steps == abandon)
    }

    @Test(arguments: [(4, Step.rebuild(.salvage)), (5, .rebuild(.skipSalvage))])
    func `a restore skips the backup of the old data after five failed attempts`(
        failures: Int,
        step: Step
    ) {
        let wanted = restore(id: "r1")
        var seen = salvaging(failures: failures).with { record in
            record.updateRecovery { $0.restore = PreparedRestore(wanted, tried: Orders.now.wall) }
        }
        seen.spec.restore = wanted
        #expect(plan(seen).steps == [step])
    }

    @Test(arguments: [
        (4, true, 0, Step.rebuild(.buildSeed)), (5, true, 0, .rebuild(.dropRestore)),
        (9, false, 1799, .rebuild(.buildSeed)),
        (5, false, 1800, .rebuild(.dropRestore)),
    ])
    func `a recovery falls back to a surviving member's data if a newer backup fails to restore`(
        failures: Int,
        isDamage: Bool,
        waited: Int,
        step: Step
    ) {
        let wanted = restore(id: RestoreOrigin.dataLossID(incarnation: 1))
        let seen = salvaging(failures: 0).with { record in
            var salvaged = Recovery.SourceSnapshot(
                snapshot: "s",
                hasHash: true,
                revision: 5,
                bump: 0
            )
            salvaged.at = Orders.now.wall.advanced(by: .seconds(-waited))
            record.updateRecovery {
                $0.phase = .building
                $0.salvaged = salvaged
                $0.restore = PreparedRestore(wanted, tried: Orders.now.wall)
                $0.failedBuilds = failures
                $0.lastFailure = .init(message: "bad", isDamage: isDamage)
            }
        }
        #expect(plan(seen).steps == [step])
    }

    @Test
    func `the cluster record is updated when a member is first seen with a WAL or damaged data`() {
        let seen = Orders.healthy().with { $0.update("orders-0") { $0.hasLog = true } }
            .with(1) { $0.unmarkedDamage = "crc" }
        let expected: [Fact] = [
            .damaged(member: "orders-1", reason: "crc"), .hasLog(member: "orders-1"),
            .hasLog(member: "orders-2"),
        ]
        #expect(plan(seen).facts == expected)
    }
}
