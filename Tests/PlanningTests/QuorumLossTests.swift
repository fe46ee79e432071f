import ClusterAPI
import ClusterModel
import Rules
import Testing

/// When a cluster whose majority has lost its data is recovered from a survivor.
@Suite struct QuorumLossTests {
    @Test func `rule 28: the revision bump does not overflow after any number of restores`() {
        var revision: Int64 = 5
        for _ in 0..<100_000 { revision += Recovery.leap(from: revision) }
        #expect(revision < .max / 100)
        #expect(Recovery.leap(from: 5) == 1_000_000_000)
        #expect(Recovery.leap(from: 10_000_000_000) == 2_000_000_000)
        #expect(Recovery.leap(from: .max) == 0)
    }

    @Test func `rule 5: a majority's lost data starts a recovery, but unreadable data does not`() {
        var seen = Orders.healthy().lost(1).lost(2, .damaged("crc mismatch"))
        seen.quorumLostSince = seen.now.monotonic - .seconds(119)
        #expect(plan(seen).waitingFor == "the lost data to reappear (1s until recovery begins)")
        seen.quorumLostSince = seen.now.monotonic - .seconds(120)
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
        #expect(plan(seen.with(2) { $0.directory = .unknown("EIO") }).steps.isEmpty)
        let unknown = Orders.voters(5).lost(0).lost(1).lost(2).ended(3)
            .with(3) { $0.directory = .unknown("not mounted") }
        #expect(plan(unknown).blockedBy == .quorumUnknown)
    }

    @Test func `rule 5: the quorumLoss policy can forbid a recovery or require a user's consent`() {
        var seen = Orders.healthy().lost(1).lost(2)
        seen.quorumLostSince = .zero
        seen.spec.healing.quorumLoss.policy = .never
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .quorumLost)
        seen.spec.healing.quorumLoss.policy = .manual
        #expect(plan(seen).steps.isEmpty && plan(seen).reason.contains("recover-cluster"))
        func consenting(to id: String) -> Observation {
            seen.with { $0.accepted.metadata.annotations["etcd-operator.dev/recover-cluster"] = id }
        }
        // The consent names one cluster ID, and does not apply to the cluster that follows it.
        #expect(plan(consenting(to: "f00")).steps.isEmpty)
        #expect(plan(consenting(to: seen.known.clusterID)).steps == [.rebuild(.beginRecovery)])
    }

    @Test
    func `rule 5: a learner's lost data starts a recovery if the only known voter cannot lead`() {
        let two = Orders.voters(2).with { $0.update("orders-1") { $0.isVoter = false } }
        func waiting(for duration: Duration) -> Observation {
            var seen = two.hanging(0, for: duration)
                .with(0) { $0.probe = Probe(.noLeader) }
                .lost(1, .damaged("crc mismatch"))
            seen.memberList = nil
            seen.quorumLostSince = .zero
            return seen
        }
        // A sole voter would lead, so the learner must have been promoted and the record is stale.
        #expect(plan(waiting(for: .seconds(600))).steps == [.rebuild(.beginRecovery)])
        #expect(plan(waiting(for: .seconds(5))).steps.isEmpty)
        let stopped = waiting(for: .seconds(600)).ended(0)
        #expect(plan(stopped).steps == [.start(member: "orders-0", as: .existing)])
        let back = waiting(for: .seconds(600)).with(1) { $0.directory = .intact }
        #expect(plan(back).steps == [.start(member: "orders-1", as: .existing)])
        #expect(
            plan(two.lost(1, .damaged("crc mismatch"))).steps.contains(.rebuild(.beginRecovery))
                == false
        )
    }

    /// `simulate --world operators --seed 8649`
    @Test func `rule 5: a member marked for removal just after its promotion counts as a voter`() {
        var seen = Orders.voters(3, learner: true).lost(2).lost(3).with { record in
            let departure = MemberRemoval(.dataLost, "", at: Orders.now.wall)
            record.update("orders-3") { $0.departure = departure }
        }
        (seen.memberList, seen.quorumLostSince) = (nil, .zero)
        #expect(!ClusterView(seen.known, seen).hasLostQuorum)
        // Two of three voters would have a leader, so they must be two of four.
        for index in 0..<2 {
            seen = seen.hanging(index, for: .seconds(400))
                .with(index) { $0.probe = Probe(.noLeader) }
        }
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
    }

    @Test func `rule 5: a removed member counts as a voter if the others may not know it is gone`()
    {
        var seen = Orders.voters(4).lost(1).lost(2).with { record in
            record.update("orders-1") {
                let t = Orders.now.wall
                $0.departure = MemberRemoval(.dataLost, "", at: t, unlistedAt: t)
            }
        }
        (seen.memberList, seen.quorumLostSince) = (nil, .zero)
        // Two of three would be a quorum.
        #expect(!ClusterView(seen.known, seen).hasLostQuorum)
        for index in [0, 3] {
            seen = seen.hanging(index, for: .seconds(400))
                .with(index) { $0.probe = Probe(.noLeader) }
        }
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
        // Once they are stopped this could not be observed again, so the record keeps it.
        let stopped = seen.ended(0).ended(3)
        #expect(!ClusterView(stopped.known, stopped).hasLostQuorum)
        let begun = stopped.with {
            $0.keepVotes(of: ClusterView(seen.known, seen).presumedVoters.map(\.name))
        }
        #expect(ClusterView(begun.known, begun).hasLostQuorum)
    }

    @Test func `rule 12: a recovery is canceled when a user starts an old member meanwhile`() {
        for phase in [Recovery.Phase.salvaging, .building] {
            let lost = Orders.healthy().lost(0).lost(1).lost(2, .intact).with { record in
                record.advance(.beginSwitch(Recovery(why: "it is lost", at: Orders.now.wall)))
                record.updateRecovery { $0.phase = phase }
            }
            #expect(plan(lost).steps.first != .rebuild(.cancelRecovery))
            let used = lost.with(2) { $0.process = .foreign("process 9 of somebody else") }
            #expect(plan(used).steps == [.rebuild(.cancelRecovery)])
        }
    }

    @Test func `rule 14: the down command or scaling to 0 cancels an automatic recovery`() {
        for phase in [Recovery.Phase.stopping, .salvaging, .building, .retiring] {
            let lost = Orders.healthy().lost(0).lost(1).lost(2, .intact).with { record in
                record.advance(.beginSwitch(Recovery(why: "it is lost", at: Orders.now.wall)))
                record.updateRecovery { $0.phase = phase }
            }
            // In that phase the new cluster exists, and is stopped once it is complete.
            let step = phase == .retiring ? Step.rebuild(.retireOld) : .rebuild(.cancelRecovery)
            #expect(plan(lost.with { $0.want(.down) }).steps == [step])
            var hibernated = lost
            hibernated.spec.replicas = 0
            #expect(plan(hibernated).steps == [step])
        }
        var stopped = Orders.healthy().lost(0).lost(1).lost(2, .intact).with { $0.want(.down) }
        stopped.quorumLostSince = .zero
        #expect(plan(stopped).phase == .stopped)
    }

    @Test
    func `rule 4: a recovery stops members, snapshots one, builds a new cluster, retires the old`()
    {
        var seen = Orders.healthy().lost(1).lost(2).with { record in
            record.advance(.beginSwitch(Recovery(why: "it is lost", at: Orders.now.wall)))
        }
        #expect(plan(seen).steps == [.stop(members: ["orders-0"])])
        seen = seen.ended(0, .stopped)
        #expect(plan(seen.withWALs()).steps.map(\.kind) == ["SelectSurvivor"])
        // An unreadable member may have the newest data.
        func unsure(_ state: DirectoryState) -> Plan {
            plan(
                Orders.voters(5).lost(0).lost(1).lost(2).ended(3).ended(4)
                    .with(3) { $0.directory = state }
                    .with { $0.activity = seen.known.activity }
            )
        }
        for state in [DirectoryState.unknown("EIO"), .foreign("orders-9's")] {
            #expect(unsure(state).steps.isEmpty && unsure(state).blockedBy == .quorumUnknown)
        }
        // Misplaced directories are moved back first.
        #expect(
            unsure(.misplaced(owner: "orders-1")).steps
                == [.putBack(member: "orders-1", from: "orders-3")]
        )
        #expect(unsure(.aside).steps == [.putBack(member: "orders-3", from: ".orders-3")])
        let back = seen.with(2) { $0.directory = .intact }
        #expect(plan(back).steps == [.rebuild(.cancelRecovery)])
        let survivor = seen.members.first { $0.directory == .intact }?.name ?? ""
        for (phase, step) in [
            (Recovery.Phase.salvaging, Step.rebuild(.salvage)), (.building, .rebuild(.buildSeed)),
            (.retiring, .rebuild(.retireOld)),
        ] {
            let advanced = seen.with { record in
                record.chooseSurvivor(
                    survivor,
                    walEnd: .init(term: 1, index: 1, commit: 1),
                    nonce: ""
                )
                record.updateRecovery { $0.phase = phase }
            }
            #expect(plan(advanced).steps == [step])
            // The recovery can be canceled until the new cluster replaces the old one.
            let steps = plan(back.with { $0.updateRecovery { $0.phase = phase } }).steps
            #expect(steps == [phase == .retiring ? step : .rebuild(.cancelRecovery)])
        }
    }

    @Test func `rule 12: a recovery does not snapshot data that an unmanaged process is using`() {
        let seen = Orders.healthy().lost(1).lost(2).ended(0).with { record in
            record.advance(.beginSwitch(Recovery(why: "it is lost", at: Orders.now.wall)))
        }.with(0) { $0.process = .foreign("process 99") }
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .foreignProcess)
    }

    @Test func `a cluster that has lost all its data is not bootstrapped again`() {
        let seen = Orders.healthy().lost(0).lost(1).lost(2)
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).blockedBy == .everythingLost)
    }

    @Test func `after total data loss the plan reports the time until a backup is restored`() {
        var seen = Orders.healthy().lost(0).lost(1).lost(2)
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.last = .init(
            name: "full-1",
            time: Orders.now.wall,
            revision: 4,
            size: 1,
            incarnation: 1,
            generation: 1
        )
        seen.quorumLostSince = seen.now.monotonic - .seconds(20)
        #expect(plan(seen).blockedBy == nil && seen.view.restoreToFetch == nil)
        #expect(
            plan(seen).waitingFor?.contains("to reappear (100s until the latest backup") == true
        )
        #expect(plan(seen).notes.contains { $0.reason == .everythingLost })
        seen.quorumLostSince = .zero
        #expect(seen.view.restoreToFetch?.id == "data-loss-1")
        seen.spec.healing.dataLoss.policy = .never
        #expect(plan(seen).blockedBy == .everythingLost)
        #expect(plan(seen).reason.hasSuffix("backup full-1 with `etcd-operator restore orders`"))
        // The wait keeps its remedy when the plan words its reason differently from the note.
        var reworded = plan(seen)
        reworded.reason = "no data is left"
        #expect(reworded.waits(seen).first?.remedy == .restoreOrRecreate(backup: "full-1"))
    }

    @Test(arguments: [Probe.Verdict.noLeader, .unreachable])
    func `the last member with data is not stopped if its database is deleted, even if it hangs`(
        verdict: Probe.Verdict
    ) {
        var seen = Orders.healthy().lost(1).lost(2).with(0) { member in
            member.lacksDatabase = true
            member.probe = Probe(verdict)
        }
        seen.quorumLostSince = .zero
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .dataVanished)
    }

    @Test
    func `a member running on deleted files is not stopped if it has the last copy of the data`() {
        var seen = Orders.healthy().lost(1).lost(2).with(0) { member in
            member.directory = .gone
            member.probe = Probe(.noLeader)
        }
        seen.quorumLostSince = .zero
        seen = seen.with { $0.update("orders-0") { $0.hasLog = true } }
        #expect(plan(seen).steps.isEmpty && plan(seen).blockedBy == .dataVanished)
    }

    @Test func `a recovery is canceled when the only surviving member's data is damaged`() {
        let seen = Orders.healthy().lost(1).lost(2).lost(0, .damaged("torn")).with { record in
            record.advance(.beginSwitch(Recovery(why: "lost", at: Orders.now.wall)))
        }
        #expect(plan(seen).steps == [.rebuild(.cancelRecovery)])
        #expect(plan(seen.with { $0.advance(.endSwitch) }).blockedBy == .everythingLost)
    }

    @Test func `a recovery in progress takes its data from a learner only with a user's consent`() {
        var seen = Orders.voters(3, learner: true).lost(0).lost(1).lost(2, .damaged("torn"))
            .ended(3).with { $0.advance(.beginSwitch(Recovery(why: "lost", at: Orders.now.wall))) }
        #expect(plan(seen).steps == [.rebuild(.cancelRecovery)])
        let id = seen.known.clusterID
        seen = seen.with {
            $0.accepted.metadata.annotations["etcd-operator.dev/recover-cluster"] = id
        }
        seen = seen.with(2) { $0.examinedDamage = .unreadable }
        #expect(plan(seen.withWALs()).steps.map(\.kind) == ["SelectSurvivor"])
    }

    /// Its copy of the record predates its promotion, and is the only one left.
    @Test
    func `the last remaining member is started even if the cluster record lists it as a learner`() {
        var seen = Orders.voters(1, learner: true).with { record in
            record.update("orders-0") { member in
                member.departure = MemberRemoval(.removed, "", at: Orders.now.wall)
                member.departure?.unlistedAt = Orders.now.wall
            }
        }.ended(0).ended(1)
        seen.memberList = nil
        #expect(plan(seen).steps == [.start(member: "orders-1", as: .existing)])
    }

    /// `simulate --world operators`, seeds 74001599 and 74001682: the record is rebuilt from copies
    /// that predate the promotion.
    @Test
    func `rule 5: a member that reports being a voter overrides a stale cluster record`() {
        var seen = Orders.voters(2)
            .with { $0.update("orders-1") { ($0.isVoter, $0.hasLog) = (false, true) } }.lost(0)
        seen.memberList = nil
        seen.quorumLostSince = .zero
        #expect(plan(seen.ended(1)).steps == [.start(member: "orders-1", as: .existing)])
        // A removed member refuses every start, so starting it does not help.
        #expect(plan(seen.ended(1, .refused("it was removed"))).steps.isEmpty)
        func saying(isLearner: Bool, appliedIndex: UInt64 = 7) -> Observation {
            seen.with(1) { member in
                let id = member.probe.memberID
                member.probe = Probe(.noLeader)
                (member.probe.memberID, member.probe.isLearner) = (id, isLearner)
                member.probe.appliedIndex = appliedIndex
            }
        }
        #expect(plan(saying(isLearner: false)).steps == [.rebuild(.beginRecovery)])
        let leaving = saying(isLearner: false).with { record in
            let departure = MemberRemoval(.scaledDown, "", at: Orders.now.wall)
            record.update("orders-1") { $0.departure = departure }
        }
        #expect(plan(leaving).steps == [.rebuild(.beginRecovery)])
        for unsure in [saying(isLearner: true), saying(isLearner: false, appliedIndex: 0)] {
            #expect(plan(unsure).reason.contains("has a copy that may be incomplete"))
        }
    }

    @Test func `recovering from a learner's data requires a user's consent`() {
        var seen = Orders.voters(2)
            .with { $0.update("orders-1") { ($0.isVoter, $0.hasLog) = (false, true) } }
            .lost(0).with(1) { $0.probe = Probe(.noLeader) }
        seen.quorumLostSince = .zero
        #expect(plan(seen).blockedBy == .quorumLost)
        #expect(plan(seen).reason.contains("Learner orders-1 has a copy"))
        let id = seen.known.clusterID
        seen = seen.with {
            $0.accepted.metadata.annotations["etcd-operator.dev/recover-cluster"] = id
        }
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
    }

    @Test func `rule 3: no recovery begins while a quorum serves`() {
        // One of four was removed by hand, with its data. Then another loses its data.
        var seen = Orders.voters(4).lost(3).lost(0)
        seen.memberList?.entries.removeLast()
        seen.quorumLostSince = .zero
        let steps = plan(seen).steps
        #expect(steps.allSatisfy { $0 != .rebuild(.beginRecovery) }, "\(steps)")
        #expect(!plan(seen).notes.contains { $0.reason == .quorumLost })
    }

    @Test func `rule 3: a removed member's data does not count toward the surviving majority`() {
        // A member is removed and stopped, with its files intact. Then another loses its data.
        var seen = Orders.healthy().ended(2, .stopped).lost(1).with { record in
            record.update("orders-2") { member in
                member.departure = MemberRemoval(
                    .scaledDown,
                    "",
                    at: Orders.now.wall,
                    unlistedAt: Orders.now.wall
                )
            }
        }
        seen.memberList = nil
        seen.quorumLostSince = .zero
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
        // It did count while it was still in the member list.
        seen = seen.with { $0.update("orders-2") { $0.departure?.unlistedAt = nil } }
        #expect(plan(seen).steps != [.rebuild(.beginRecovery)])
    }

    @Test
    func `rule 4: a recovery fetches the backup if it has newer writes than the surviving member`()
    {
        func seen(logUntil revision: Int64, _ change: (inout Observation) -> Void) -> Observation {
            var seen = Orders.healthy().lost(1).lost(2).ended(0).with { record in
                var recovery = Recovery(why: "lost", at: Orders.now.wall)
                recovery.phase = .building
                recovery.salvaged = .init(snapshot: "s", hasHash: true, revision: 7, bump: 9)
                record.advance(.beginSwitch(recovery))
            }
            seen.spec.backup.store.folder = "/backups"
            seen.backups = BackupObservation(store: "/backups")
            seen.backups?.log = LogObservation(incarnation: 1, first: 1, revision: revision)
            change(&seen)
            return seen
        }
        #expect(plan(seen(logUntil: 7) { _ in }).steps == [.rebuild(.buildSeed)])
        let behind = seen(logUntil: 9) { _ in }
        #expect(plan(behind).steps.isEmpty && plan(behind).waitingFor != nil)
        let wanted = behind.view.restoreToFetch
        #expect(wanted?.id == "data-loss-1" && wanted?.backup == "latest")
        #expect(plan(behind).jobs.contains { $0.kind == .fetching })

        func fetched(_ change: (inout PreparedRestore) -> Void) -> Plan {
            var prepared = PreparedRestore(wanted ?? .init(), tried: Orders.now.wall)
            change(&prepared)
            return plan(seen(logUntil: 9) { $0.prepared = prepared })
        }
        let steps = fetched { $0.revision = 9 }.steps
        #expect(steps.count == 1 && steps.first?.kind == "BeginRestore")
        #expect(fetched { $0.revision = 7 }.steps == [.rebuild(.buildSeed)])
        func failed(_ times: Int) -> Plan {
            fetched {
                ($0.failure, $0.failures) = ("the store is away", times)
            }
        }
        #expect(failed(4).steps.isEmpty)
        #expect(failed(5).steps == [.rebuild(.buildSeed)])
        let late = seen(logUntil: 9) { $0.now.wall = $0.now.wall.advanced(by: .seconds(1800)) }
        #expect(plan(late).steps == [.rebuild(.buildSeed)])
        // Its members took long to stop.
        let salvaged = late.with { $0.updateRecovery { $0.salvaged?.at = late.now.wall } }
        #expect(plan(salvaged).steps.isEmpty)

        // A partitioned leader may have appended entries that no quorum has confirmed.
        func deposed(_ term: UInt64, fetched revision: Int64? = nil) -> Observation {
            seen(logUntil: 5) { seen in
                seen.backups?.log?.read = .init(revision: 5, term: term)
                guard let revision else { return }
                seen.prepared = PreparedRestore(wanted ?? .init(), tried: Orders.now.wall)
                seen.prepared?.revision = revision
            }.with { record in
                record.updateRecovery {
                    $0.source = .init(
                        survivor: "orders-0",
                        lastTerm: 3,
                        lastIndex: 90,
                        undecided: 60,
                        token: ""
                    )
                }
            }
        }
        #expect(plan(deposed(3)).steps == [.rebuild(.buildSeed)])
        #expect(deposed(4).view.restoreToFetch?.id == "data-loss-1")
        #expect(plan(deposed(4, fetched: 5)).steps != [.rebuild(.buildSeed)])
        // A delta log segment is damaged, so the survivor may have more acknowledged writes.
        #expect(plan(deposed(4, fetched: 4)).steps == [.rebuild(.buildSeed)])

        // A locally spooled segment counts, but a diverged history does not. Users and roles that
        // only the survivor has are kept (rule 25, unwatched state).
        let waiting = seen(logUntil: 7) { $0.backups?.log?.saved = 9 }
        #expect(plan(waiting).steps.isEmpty)
        let astray = seen(logUntil: 9) { $0.backups?.log?.isAstray = true }
        #expect(plan(astray).steps == [.rebuild(.buildSeed)])
        let changed = seen(logUntil: 9) { seen in
            seen.backups?.last = BackupTests.last(ago: 60)
            seen.backups?.log?.need = 7
            seen.backups?.log?.needsFull = "users or roles have changed"
        }
        #expect(plan(changed).steps == [.rebuild(.buildSeed)])
    }

    @Test func `rule 5: a restore from backup is canceled when a majority's data reappears`() {
        var wanted = ClusterSpec.Restore()
        wanted.id = "data-loss-1"
        let seen = Orders.healthy().lost(1).lost(2).ended(0).with { record in
            var recovery = Recovery(why: "lost", at: Orders.now.wall)
            recovery.phase = .building
            recovery.restore = PreparedRestore(wanted, tried: Orders.now.wall)
            record.advance(.beginSwitch(recovery))
        }
        #expect(plan(seen).steps == [.rebuild(.buildSeed)])
        #expect(plan(seen.with(2) { $0.directory = .intact }).steps == [.rebuild(.cancelRecovery)])
    }
}
