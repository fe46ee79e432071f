import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Rule 39: a member that does not serve gets the spec's settings without a healthy cluster.
@Suite struct RevertTests {
    enum Symptom: CaseIterable {
        case denies, rejectsToken, servesNothing, isUnready, isSilent, losesPort, rejectsFlag
    }

    private static let mistake = ClusterSpec.Argument(name: "auth-token", value: "jwt")
    private static let field = "spec.settings.extraArgs.auth-token"

    /// The mistake has rolled out without harm so far.
    private func mistaken(replicas: Int = 3) -> DryRun {
        var spec = ClusterSpec()
        spec.settings.extraArgs = [Self.mistake]
        return DryRun(spec, replicas: replicas)
    }

    private func reverted(replicas: Int = 3) -> Observation {
        var cluster = mistaken(replicas: replicas)
        cluster.edit { $0.settings.extraArgs = [] }
        return cluster.seen
    }

    /// The last member runs with the flag, and is on probation.
    private func onProbation(
        replicas: Int,
        flag: ClusterSpec.Argument = mistake,
        edit: (inout ClusterSpec) -> Void = { _ in }
    ) -> Observation {
        var cluster = DryRun(replicas: replicas)
        cluster.edit { $0.settings.extraArgs = [flag] }
        cluster.edit(edit)
        for _ in 0..<50 where cluster.record.members.last?.lastGood == nil { cluster.turn() }
        return cluster.seen
    }

    private func corrected(_ seen: Observation) -> String? {
        if case .correctSettings(let name) = plan(seen).steps.first { name } else { nil }
    }

    private func rolledBack(_ seen: Observation) -> String? {
        if case .rollBack(let name, _) = plan(seen).steps.first { name } else { nil }
    }

    /// Carries out the correction that is due, and starts the member.
    private func correcting(_ seen: Observation) throws -> Observation {
        try #require(corrected(seen) != nil)
        var cluster = DryRun(seen)
        cluster.turn()
        cluster.turn()
        return cluster.seen
    }

    @Test(arguments: Symptom.allCases, [1, 2, 3, 5])
    func `a failing member gets the reverted settings, whatever its symptom`(
        symptom: Symptom,
        replicas: Int
    ) throws {
        let seen = reverted(replicas: replicas).failing(0, symptom)
        #expect(corrected(seen) == "orders-0")
        #expect(corrected(reverted(replicas: replicas).failing(0, symptom, for: 50)) == nil)
        var cluster = DryRun(try correcting(seen))
        let done = cluster.settle()
        #expect(cluster.flags("auth-token").allSatisfy { $0 == nil }, "\(done)")
        #expect(!done.contains("restart orders-0 with the new configuration"))
        #expect(cluster.record.rollout == nil)
        #expect(cluster.record.members.allSatisfy { $0.correctedGeneration == nil })
    }

    @Test func `a correction leaves the binary, the TLS settings, the quota and the Pod`() throws {
        var cluster = mistaken()
        cluster.edit { spec in
            spec.settings.extraArgs = []
            spec.restartedAt = "now"
            spec.tls.mode = .auto
            spec.storage.quota = Quantity(bytes: 1 << 20)
            spec.pod.labels = ["a": "b"]
        }
        var expected = cluster.record.members[0].launch
        expected?.arguments.removeAll { $0 == "--auth-token=jwt" }
        #expect(
            try correcting(cluster.seen.failing(0, .denies)).known.members[0].launch == expected
        )
    }

    @Test(arguments: [Symptom.denies, .rejectsToken])
    func `members that all refuse the operator are corrected in turn, without a probation`(
        symptom: Symptom
    ) throws {
        var seen = reverted().failing(0, symptom).failing(1, symptom).failing(2, symptom)
        for index in 0..<3 {
            #expect(corrected(seen) == "orders-\(index)")
            seen = try correcting(seen)
        }
        #expect(seen.serving.count == 3)
    }

    @Test func `a corrected member that the cluster has removed holds up no other`() throws {
        let first = try correcting(reverted(replicas: 5).failing(0, .denies))
        var seen = first.failing(1, .denies).ended(0, .clean)
        seen.members[0].stoppedAt = nil
        func isHeld(_ seen: Observation) -> Bool {
            ClusterView(seen).flatMap { view in view.member("orders-1").flatMap(view.memberOnTrial)
            } != nil
        }
        #expect(isHeld(seen))
        #expect(!isHeld(seen.ended(0, .refused("the member has been removed"))))
    }

    @Test func `a denial rolls nothing back while the only other voter restarts`() {
        let seen = onProbation(replicas: 2).failing(1, .denies)
        #expect(rolledBack(seen) == "orders-1")
        let restarting = seen.ended(0, .stopped).with(0) { $0.stoppedAt = seen.now.monotonic }
        #expect(rolledBack(restarting) == nil)
    }

    @Test func `a locked-out operator restarts no member without an edit, and one with it`() throws
    {
        func lockedOut(_ seen: Observation) -> Observation {
            seen.failing(0, .denies).failing(1, .denies).failing(2, .denies)
        }
        #expect(plan(lockedOut(mistaken().seen)).steps.isEmpty)
        var cluster = DryRun(lockedOut(try correcting(lockedOut(reverted()))))
        #expect(cluster.settle() == ["roll out generation 1"])
        // Further edits reach the same member.
        cluster.edit { $0.settings.snapshotCount = 77 }
        #expect(corrected(cluster.seen) == "orders-0")
        cluster = DryRun(lockedOut(try correcting(cluster.seen)))
        #expect(cluster.settle() == ["roll out generation 2"])
    }

    @Test(arguments: [Probe.Verdict.stalled, .noLeader, .unreachable, .exited])
    func `a running member is not stopped while another voter neither serves nor denies`(
        verdict: Probe.Verdict
    ) {
        let seen = reverted().with { $0.members[2].launch = DryRun().record.members[2].launch }
            .failing(0, .denies).failing(1, .denies).failing(2, .denies)
            .with(2) { member in
                member.probe = Probe(verdict)
                if verdict == .exited { (member.process, member.directory) = (.none, .unknown("")) }
            }
        #expect(corrected(seen) == nil)
        let degraded = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
            .condition(.degraded)?.message
        #expect(degraded?.contains("while orders-2 does not serve either") == true)
        #expect(degraded?.ranges(of: "run `kill 7`").count == 1)
        // The member that the user then stops gets the settings.
        #expect(corrected(seen.ended(0, .clean)) == "orders-0")
    }

    @Test func `a member is not corrected for what its settings cannot cause`() {
        let seen = reverted().failing(0, .servesNothing)
        let now = seen.now.monotonic
        #expect(corrected(seen) == "orders-0")
        let others: [String: (inout MemberObservation) -> Void] = [
            "unreachable": { $0.probe = Probe(.unreachable) },
            "stalled": { $0.probe = Probe(.stalled) },
            "loading": { $0.loadingAt = now },
            "catching up": { ($0.probe.appliedIndex, $0.stalledSince) = (1, now) },
            "deleted files": { $0.directory = .gone },
            "deleted database": { $0.lacksDatabase = true },
            "foreign data": { ($0.process, $0.directory) = (.none, .foreign("")) },
        ]
        let busy = seen.with(1) { $0.probe.appliedIndex = 90_000 }
            .with { $0.members[0].hasLog = true }
        for (name, change) in others { #expect(corrected(busy.with(0, change)) == nil, "\(name)") }
        let alone = reverted(replicas: 2).failing(0, .servesNothing).failing(1, .isSilent)
        #expect(corrected(alone) == "orders-1")
    }

    @Test func `the status says when a deleted database keeps a correction from a member`() {
        let seen = reverted(replicas: 1).failing(0, .servesNothing).with(0) {
            ($0.lacksDatabase, $0.probe.memberID) = (true, nil)
        }
        let logged = seen.with { $0.members[0].hasLog = true }
        #expect(corrected(logged) == nil)
        let note = plan(logged).notes.first { $0.reason == .dataVanished }
        #expect(note?.message.contains("its database file was deleted") == true)
    }

    @Test func `a pause, a stop and a recovery come before a correction`() {
        let seen = reverted().failing(0, .denies)
        var paused = seen
        paused.spec.paused = true
        #expect(plan(paused).steps.isEmpty)
        #expect(corrected(seen.with { $0.want(.down) }) == nil)
        #expect(corrected(reverted().failing(0, .rejectsFlag).lost(1).lost(2).withoutList) == nil)
    }

    @Test func `a halted rollout's settings are given to no other member`() {
        var cluster = DryRun(onProbation(replicas: 3).failing(2, .denies))
        _ = cluster.settle()
        #expect(cluster.record.rollout?.halted != nil)
        #expect(corrected(cluster.seen.failing(0, .denies)) == nil)
    }

    @Test func `a member waits while a rollout tries the same settings on another`() {
        let seen = onProbation(replicas: 5).failing(0, .denies)
        #expect(corrected(seen) == "orders-0")
        #expect(corrected(seen.failing(4, .denies, for: 5)) == nil)
    }

    @Test func `a corrected member that exits is rolled back, and not corrected again`() throws {
        var cluster = DryRun()
        cluster.edit { $0.settings.extraArgs = [Self.mistake] }
        let before = cluster.record.members[0].launch
        var seen = try correcting(cluster.seen.failing(0, .denies))
        #expect(rolledBack(seen.failing(0, .denies)) == nil)
        seen = seen.failing(0, .rejectsFlag)
        #expect(rolledBack(seen) == "orders-0")
        cluster = DryRun(seen)
        cluster.turn()
        cluster.turn()
        #expect(cluster.record.members[0].launch == before)
        #expect(corrected(cluster.seen.failing(0, .denies)) == nil)
    }

    @Test func `a correction keeps the last good configuration of a member on probation`() throws {
        var cluster = DryRun(onProbation(replicas: 3))
        let good = cluster.record.members[2].lastGood
        cluster.edit { $0.settings.extraArgs = [.init(name: "max-txn-ops", value: "9")] }
        let member = try correcting(cluster.seen.failing(2, .isSilent)).known.members[2]
        #expect(good != nil && member.lastGood == good)
    }

    @Test func `a correction whose stop was cut short by the operator's exit is completed`() {
        let seen = reverted().failing(0, .denies)
        #expect(
            corrected(seen.with { $0.correctSettings(of: "orders-0", for: seen.spec) })
                == "orders-0"
        )
    }

    @Test func `a correction is undone if its edit is reverted before a rollout begins`() throws {
        var cluster = DryRun()
        cluster.edit { $0.settings.snapshotCount = 77 }
        cluster = DryRun(try correcting(cluster.seen.failing(0, .denies)))
        try #require(cluster.record.rollout == nil)
        cluster.edit { $0.settings = ClusterSpec.Settings() }
        _ = cluster.settle()
        #expect(cluster.flags("snapshot-count").allSatisfy { $0 == "--snapshot-count=10000" })
    }

    @Test func `a stopped member does not wait for a corrected one that needs its vote`() throws {
        let down = reverted().failing(0, .rejectsFlag).failing(1, .rejectsFlag)
            .failing(2, .rejectsFlag)
        var seen = down.with { record in
            record.correctSettings(of: "orders-0", for: down.spec)
            record.members[0].takeNextLaunch()
        }.with(0) { $0.process = .running(processID: 7, since: .zero) }
        #expect(corrected(seen.failing(0, .denies, for: 5)) == nil)
        seen = seen.failing(0, .isUnready, for: 5)
        #expect(corrected(seen) == "orders-1")
    }

    @Test func `the members of a new cluster are corrected although none has a leader`() {
        let seen = reverted().failing(0, .isUnready).failing(1, .isUnready).failing(2, .isUnready)
        #expect(corrected(seen) == nil)
        #expect(corrected(seen.with { $0.activity = .bootstrapping }) == "orders-0")
    }

    @Test func `a member that serves only now and then does not hold up the revert`() {
        var cluster = DryRun(onProbation(replicas: 3))
        cluster.edit { $0.settings.extraArgs = [] }
        cluster.turn()
        #expect(plan(cluster.seen).steps.isEmpty)
        cluster.seen.now.monotonic += .seconds(30)
        cluster.seen.members[2].servingSince = cluster.seen.now.monotonic
        #expect(plan(cluster.seen).steps == [.update(member: "orders-2")])
    }

    @Test func `a member that serves only now and then is not given another engine`() {
        var cluster = DryRun(onProbation(replicas: 3))
        cluster.edit { $0.engine = .etcd(version: nil, binary: "/bin/etcd") }
        cluster.turn()
        cluster.seen.now.monotonic += .seconds(30)
        cluster.seen.members[2].servingSince = cluster.seen.now.monotonic
        #expect(!plan(cluster.seen).steps.contains(.update(member: "orders-2")))
    }

    @Test func `a new member that finds its flag's port taken gets the revert`() {
        var cluster = mistaken(replicas: 1)
        cluster.edit { $0.replicas = 3 }
        cluster.flaw = { $0.arguments.contains("--auth-token=jwt") ? "" : nil }
        for _ in 0..<50 where cluster.seen.members.last?.exits.streak ?? 0 < 3 { cluster.turn() }
        cluster.edit { $0.settings.extraArgs = [] }
        cluster.seen = cluster.seen.ended(1, .portInUse(""), served: false)
        let steps = (0..<2).flatMap { _ in cluster.turn().steps }
        #expect(steps.map(\.kind) == ["BeginRollout", "ReconfigureMember"])
    }

    // MARK: - Rollbacks

    @Test(arguments: [(Symptom.denies, 1), (.denies, 3), (.servesNothing, 1), (.servesNothing, 2)])
    func `a member on probation that cannot serve is rolled back, and a revert is advised`(
        symptom: Symptom,
        replicas: Int
    ) {
        let seen = onProbation(replicas: replicas).failing(replicas - 1, symptom)
        #expect(rolledBack(seen) == "orders-\(replicas - 1)")
        var cluster = DryRun(seen)
        _ = cluster.settle()
        let halt = plan(cluster.seen).notes.first { $0.reason == .rolloutHalted }?.message ?? ""
        #expect(halt.contains("orders-\(replicas - 1) "))
        #expect(halt.contains("revert the edit of \(Self.field)"))
    }

    @Test func `a taken port rolls back only an update that adds a port`() {
        #expect(rolledBack(onProbation(replicas: 3).failing(2, .losesPort)) == nil)
        let flag = ClusterSpec.Argument(name: "listen-metrics-urls", value: "http://[::1]:2381")
        let seen = onProbation(replicas: 3, flag: flag)
        #expect(rolledBack(seen.failing(2, .losesPort)) == "orders-2")
        let early = plan(seen.failing(2, .losesPort, for: 5))
        #expect(early.notes.first { $0.weight == .degraded }?.reason == .portInUse)
    }

    @Test func `a taken metrics port rolls back the update that was to open it`() {
        var cluster = DryRun()
        cluster.edit { $0.settings.separateMetricsPort = true }
        for _ in 0..<50 where cluster.record.members.last?.next == nil { cluster.turn() }
        #expect(rolledBack(cluster.seen.failing(2, .losesPort)) == "orders-2")
    }

    @Test func `no update is blamed while every voter denies the operator`() {
        let seen = onProbation(replicas: 3).failing(0, .denies).failing(1, .denies)
        #expect(plan(seen.failing(2, .denies)).steps.isEmpty)
    }

    @Test(arguments: [Symptom.denies, .servesNothing])
    func `rule 21: a member that responds is not rolled back below the cluster's version`(
        symptom: Symptom
    ) {
        var cluster = DryRun(
            onProbation(replicas: 1).with { record in
                record.members[0].lastGood?.arguments.removeAll { $0.hasPrefix("--compatibility") }
                record.members[0].launch?.sha256 = "new"
            }.failing(0, symptom)
        )
        #expect(rolledBack(cluster.seen) == nil)
        cluster.edit { $0.settings.extraArgs = [] }
        #expect(corrected(cluster.seen) == "orders-0")
    }

    // MARK: - The status

    @Test func `a late mistake stalls the cluster with the advice to revert, and not to restore`() {
        var seen = mistaken().seen.failing(0, .denies).failing(1, .denies).failing(2, .denies)
        seen.spec.auth.enabled = true
        seen.auth = AuthObservation(isEnabled: true)
        seen.auth?.isLockedOut = true
        let report = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(report.condition(.stalled)?.status == .true)
        #expect(report.condition(.stalled)?.reason == "LoginFailed")
        #expect(
            report.condition(.stalled)?.message
                == "orders-0, orders-1, orders-2 do not serve the operator with the current "
                + "\(Self.field); if that is the cause, revert or correct the setting; see "
                + "Troubleshooting.md#a-setting-keeps-members-from-serving"
        )
        #expect(!report.conditions.contains { $0.message.contains("restore") })
    }

    @Test func `the status names the edited setting before the rollback is due`() {
        let seen = onProbation(replicas: 3).failing(2, .denies, for: 15)
        let report = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(report.condition(.degraded)?.reason == "MembersNotServing")
        #expect(report.condition(.degraded)?.message.contains("orders-2 does not serve") == true)
        #expect(report.condition(.degraded)?.message.contains(Self.field) == true)
        #expect(report.condition(.stalled)?.status == .false)
    }
}

extension Observation {
    /// A copy with a member that has had this symptom for some seconds.
    fileprivate func failing(_ index: Int, _ symptom: RevertTests.Symptom, for seconds: Int = 90)
        -> Observation
    {
        var seen = hanging(index, for: .seconds(seconds)).with(index) { member in
            member.hasServed = false
            member.stoppedAt = nil
        }
        switch symptom {
        case .denies: seen.members[index].probe = Probe(.denied, message: "no token")
        case .servesNothing: seen.members[index].probe = Probe(.noLeader)
        case .rejectsToken:
            seen.members[index].probe = Probe(.noLeader)
            seen.members[index].probe.rejectsOwnToken = true
        case .isUnready: seen.members[index].probe.isUnready = true
        case .isSilent: seen.members[index].silentSince = seen.members[index].failingSince
        case .losesPort, .rejectsFlag:
            let cause: ExitCause = symptom == .losesPort ? .portInUse("") : .configuration("")
            for _ in 0..<3 { seen = seen.ended(index, cause, served: false) }
            seen = seen.with { $0.members[index].hasLog = true }
        }
        return VoterSet(seen).hasQuorum ? seen : seen.withoutList
    }

    fileprivate var withoutList: Observation {
        var copy = self
        copy.memberList = nil
        return copy
    }
}
