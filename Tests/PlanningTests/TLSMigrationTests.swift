import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Turning TLS on and off for a running cluster.
@Suite struct TLSMigrationTests {
    private func stages(_ replicas: Int) -> String {
        let roll = String(repeating: "u", count: replicas)
        // The last roll replaces the surge's temporary member instead of restarting it.
        return "\(roll)\(String(repeating: "a", count: replicas))\(roll.dropLast())a"
    }

    private func work(_ steps: [Step]) -> String { steps.outline.filter { $0 != "." } }

    @Test(arguments: [1, 3, 5])
    func `rule 23: enabling TLS adds client https, then moves peers to https, then drops http`(
        replicas: Int
    ) {
        var cluster = DryRun(replicas: replicas)
        cluster.edit { $0.tls.mode = .auto }
        var steps = cluster.migrate { $0.applied.spec.tls.isEnabled }
        #expect(cluster.schemes == ["https,http http"])
        steps += cluster.migrate { $0.members.allSatisfy(\.hasPeerTLS) }
        #expect(cluster.schemes == ["https,http https"])
        steps += cluster.migrate()
        #expect(cluster.schemes == ["https https"])
        #expect(work(steps) == stages(replicas))
        #expect(cluster.mostAway == 1)
        #expect(cluster.losesQuorum == (replicas == 1))
        let record = cluster.record
        #expect(record.applied.spec == cluster.seen.spec)
        #expect(record.allMembersTrust("Auto"))
        #expect(record.members.allSatisfy { $0.launch?.program != "new" })
        #expect(record.members.allSatisfy { $0.clientURL.hasPrefix("https://") })
    }

    @Test(arguments: [1, 3, 5])
    func `rule 23: disabling TLS reverses the stages of enabling it`(replicas: Int) {
        var cluster = DryRun.secured(replicas: replicas)
        cluster.edit { $0.tls.extraNames = ["db.example.com"] }
        cluster.edit { $0.tls = ClusterSpec.TLS() }
        var steps = cluster.migrate { !$0.members.contains(where: \.hasPeerTLS) }
        #expect(cluster.schemes == ["https,http http"])
        #expect(cluster.record.tlsSpec?.extraNames == ["db.example.com"])
        steps += cluster.migrate()
        #expect(cluster.schemes == ["http http"])
        #expect(work(steps) == stages(replicas))
        #expect(!cluster.record.usesTLS)
        #expect(cluster.record.retiringTLS == nil)
    }

    @Test func `allowPlaintext postpones the last TLS rolling restart until it is unset`() {
        var cluster = DryRun()
        cluster.edit { spec in
            spec.tls.mode = .auto
            spec.tls.client.allowPlaintext = true
        }
        cluster.migrate { $0.applied.spec.tls.isEnabled }
        // The applied spec already matches, and the surge is still to come.
        #expect(plan(cluster.seen).notes.map(\.reason) == [.rollingOut])
        let surge = cluster.migrate()
        #expect(surge.outline == "aaaa.")
        #expect(cluster.schemes == ["https,http https"])
        cluster.edit { $0.tls.client.allowPlaintext = false }
        let roll = cluster.migrate()
        #expect(roll.outline == "uuu.")
        #expect(cluster.schemes == ["https https"])
    }

    @Test(arguments: [true, false])
    func `a TLS change that is reverted at any point returns to the original state`(isOn: Bool) {
        var cluster = isOn ? DryRun() : DryRun.secured()
        let (before, schemes) = (cluster.seen.spec, cluster.schemes)
        cluster.edit { $0.tls.mode = isOn ? .auto : .disabled }
        var changes = 0
        for _ in 0..<500 {
            let plan = cluster.turn()
            guard plan.isChanging else { break }
            if plan.steps.isEmpty { continue }
            changes += 1
            // Every third point, to keep the test short.
            guard changes % 3 == 1 else { continue }
            var reverted = cluster
            reverted.accept(before)
            reverted.migrate()
            #expect(reverted.schemes == schemes, "after \(plan.steps)")
            #expect(reverted.record.rollout == nil, "after \(plan.steps)")
            #expect(!reverted.losesQuorum, "after \(plan.steps)")
        }
        #expect(changes > 30)
    }

    @Test func `a member that cannot load its CA is rolled back, and a new CA resumes the rollout`()
    {
        var cluster = DryRun()
        cluster.flaw = { $0.tls?.trustHash == "Auto" ? "cannot load the CA" : nil }
        cluster.edit { $0.tls.mode = .auto }
        cluster.migrate()
        #expect(cluster.record.rollout?.halted != nil)
        #expect(cluster.schemes == ["http http"])
        cluster.seen.certificates?.trustHash = "repaired"
        cluster.migrate()
        #expect(cluster.schemes == ["https https"])
    }

    @Test(arguments: [1, 3])
    func `a member whose new TLS settings reject the operator's certificate is rolled back`(
        replicas: Int
    ) throws {
        var cluster = DryRun(replicas: replicas)
        cluster.edit { $0.tls.mode = .auto }
        cluster.migrate { record in record.members.contains { $0.lastGood != nil } }
        let index = try #require(cluster.record.members.firstIndex { $0.lastGood != nil })
        var seen = cluster.seen.hanging(index, for: .seconds(90)).with(index) { member in
            member.probe = Probe(.denied, message: "bad certificate")
        }
        if replicas == 1 { seen.memberList = nil }
        let name = seen.members[index].name
        let why = "\(name) denies the operator access with the new configuration (bad certificate)"
        #expect(plan(seen).steps == [.rollBack(member: name, why: why)])
    }

    @Test(arguments: [0, 1, 2])
    func `a member that loses its data during a TLS migration is replaced`(secured: Int) throws {
        var cluster = DryRun()
        cluster.edit { $0.tls.mode = .auto }
        cluster.migrate { record in
            let isSettled = record.members.count == 3 && record.rollout?.tls?.securesPeers == true
            return isSettled && record.members.count(where: \.hasPeerTLS) == secured
        }
        cluster.seen = cluster.seen.lost(cluster.follower)
        cluster.migrate()
        #expect(cluster.schemes == ["https https"])
        #expect(cluster.record.members.count == 3)
        #expect(!cluster.losesQuorum)
    }

    @Test
    func `invalid certificates leave a cluster on plaintext, and a lost member is still replaced`()
    {
        var cluster = DryRun()
        cluster.edit { $0.tls.mode = .provided }
        cluster.seen.certificates = CertificateObservation(problem: "tls.key does not match")
        let idle = cluster.migrate()
        #expect(idle.isEmpty)
        #expect(plan(cluster.seen).notes.first?.reason == .certificatesInvalid)
        cluster.seen = cluster.seen.lost(cluster.follower)
        let healing = cluster.migrate()
        #expect(healing.outline == "a")
        #expect(cluster.schemes == ["http http"])
    }

    @Test func `new CAs and a new TLS mode each cause one rolling restart`() {
        var cluster = DryRun.secured()
        cluster.seen.certificates?.trustHash = "both"
        #expect(!cluster.record.allMembersTrust("both"))
        let rotation = cluster.migrate()
        #expect(rotation.outline == "uuu.")
        #expect(cluster.record.allMembersTrust("both"))
        cluster.edit { $0.tls.mode = .provided }
        let change = cluster.migrate()
        #expect(change.outline == "uuu.")
        #expect(cluster.schemes == ["https https"])
    }

    @Test func `a dry run of enabling TLS shows all stages and the https endpoints`() {
        let record = DryRun().record
        var wanted = record.accepted
        wanted.spec.tls.mode = .auto
        let forecast = Forecast(of: wanted, for: record, nil, problems: [], at: Orders.now.wall)
        #expect(work(forecast.acts.map(\.step)) == stages(3))
        #expect(forecast.newEndpoints?.allSatisfy { $0.hasPrefix("https://") } == true)
        #expect(!forecast.interruptsService)
    }
}
