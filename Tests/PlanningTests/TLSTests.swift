import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Flags, bootstrap, healing and status of a cluster that uses TLS.
@Suite struct TLSTests {
    private func planned(_ slots: [ClusterRecord.Slot] = [Orders.slot(0)]) -> ClusterRecord {
        var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        cluster.spec.replicas = slots.count
        cluster.spec.tls.mode = .auto
        return ClusterRecord(cluster: cluster, uid: "u", token: "t", slots: slots, source: "a.yaml")
    }

    private func flags(_ record: ClusterRecord, _ change: (inout ClusterSpec) -> Void) -> [String] {
        var spec = record.applied.spec
        change(&spec)
        return MemberFlags(record: record, spec: spec).arguments(record.members[0])
    }

    @Test func `a new TLS cluster starts with https URLs, and derives its cluster ID from them`() {
        let record = planned()
        let arguments = flags(record) { _ in }
        #expect(arguments.contains("--listen-client-urls=https://127.0.0.1:23790"))
        #expect(arguments.contains("--initial-cluster=orders-0=https://127.0.0.1:23791"))
        #expect(arguments.contains("--client-cert-auth=true"))
        let identity = ExpectedIdentity(peerURLs: ["https://127.0.0.1:23791"], token: "t")
        #expect(record.clusterID == identity.clusterID)
    }

    @Test func `without required client certificates, no flag makes etcd ask for them`() {
        let arguments = flags(planned()) { $0.tls.client.requireCertificate = false }
        #expect(!arguments.contains("--client-cert-auth=true"))
        #expect(arguments.contains("--peer-client-cert-auth=true"))
        let trusted = "--trusted-ca-file=/d/client-ca.pem"
        let optional = MemberTLSConfig(trustHash: "h", requiresClientCertificate: false)
        #expect(!optional.fileArguments(directory: "/d").contains(trusted))
        #expect(MemberTLSConfig(trustHash: "h").fileArguments(directory: "/d").contains(trusted))
    }

    @Test(arguments: [("3.5.30", "experimental-"), ("3.6", ""), ("3.7.1", "")])
    func `peer SAN verification is skipped with the right flag for each etcd version`(
        version: String,
        prefix: String
    ) {
        let record = planned([ClusterRecord.Slot(member: "orders-0", domain: "peers.svc")])
        let arguments = flags(record) {
            $0.engine = .etcd(version: version, binary: "", image: "i")
        }
        #expect(arguments.contains("--\(prefix)peer-skip-client-san-verification=true"))
    }

    @Test func `a new cluster waits for certificates`() {
        var seen = Orders.cluster(planned(), directory: .gone, running: false)
        seen.spec = seen.known.accepted.spec
        #expect(plan(seen).waitingFor == "usable certificates")
        seen.certificates = CertificateObservation(trustHash: "h")
        #expect(plan(seen).steps.first == .begin)
    }

    @Test func `a member is not started with TLS while there are no certificates`() {
        var seen = DryRun.secured().seen.ended(1)
        seen.now.monotonic += .seconds(60)
        #expect(plan(seen).steps == [.start(member: seen.members[1].name, as: .existing)])
        seen.certificates = CertificateObservation(problem: "ca.crt is missing")
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).blockedBy == .certificatesInvalid)
    }

    @Test func `a replacement member in a TLS cluster gets https URLs and causes no rollout`() {
        var cluster = DryRun.secured()
        cluster.seen = cluster.seen.lost(cluster.follower)
        let steps = cluster.migrate()
        #expect(steps.outline == "a")
        #expect(cluster.schemes == ["https https"])
    }

    @Test func `members whose handshakes fail are neither restarted, replaced nor recovered`() {
        var seen = DryRun.secured().seen
        for index in 0..<3 {
            seen = seen.hanging(index, for: .seconds(900), restarted: true).with(index) { member in
                member.probe = Probe(.denied, message: "certificate has expired")
            }
            if index > 0 { seen.memberList = nil }
            #expect(plan(seen).steps.isEmpty)
            #expect(!seen.view.hasLostQuorum)
        }
    }

    @Test func `members that fail handshakes after a change of CAs are restarted once`() {
        var seen = DryRun.secured().seen
        for index in 0..<3 {
            seen = seen.hanging(index, for: .seconds(900), restarted: false).with(index) { member in
                member.probe = Probe(.denied, message: "unknown CA")
                member.probe.failedHandshake = true
            }
        }
        seen.memberList = nil
        func restarts(_ seen: Observation) -> Bool {
            guard case .restart? = plan(seen).steps.first else { return false }
            return true
        }
        #expect(!restarts(seen))
        seen.certificates = CertificateObservation(trustHash: "replaced")
        #expect(restarts(seen))

        var undelivered = seen
        undelivered.certificates?.problem = "cannot deliver certificates"
        #expect(!restarts(undelivered))
        var restarted = seen
        var rejectingLogins = seen
        for index in 0..<3 {
            restarted.members[index].failedRestarts = 1
            rejectingLogins.members[index].probe.failedHandshake = false
        }
        #expect(!restarts(restarted))
        #expect(!restarts(rejectingLogins))
    }

    @Test func `a member that its peers may reject for an expired certificate is not replaced`() {
        let cluster = DryRun.secured()
        var seen = cluster.seen.hanging(cluster.follower, for: .seconds(900), restarted: true)
            .verified
        func isReplaced() -> Bool {
            guard case .markForRemoval? = plan(seen).steps.first else { return false }
            return true
        }
        #expect(isReplaced())
        let now = seen.now.wall
        seen.certificates?.expiresAt = now
        #expect(!isReplaced())
    }

    @Test(arguments: [false, true])
    func `a cluster recovered from a surviving member keeps that member's URL schemes`(
        isSecured: Bool
    ) throws {
        var cluster = DryRun()
        cluster.edit { $0.tls.mode = .auto }
        // Otherwise the first member has certificates, and the applied spec has none yet.
        cluster.migrate { record in
            !isSecured && record.members.contains { $0.launch?.tls != nil && $0.lastGood == nil }
        }
        let survivor = try #require(cluster.record.members.first { $0.launch?.tls != nil })
        let source = Recovery.Source(
            survivor: survivor.name,
            lastTerm: 1,
            lastIndex: 1,
            undecided: 0,
            token: "next"
        )
        let next = try #require(cluster.record.successor(from: source))
        #expect(
            DryRun(of: next, at: Orders.now.wall).schemes == [
                isSecured ? "https https" : "https,http http"
            ]
        )
        let identity = ExpectedIdentity(peerURLs: [survivor.peerURL], token: "next")
        #expect(next.clusterID == identity.clusterID)
    }

    @Test(arguments: ["http", "https"])
    func `adopting an http or https cluster with TLS in the spec ends with only https`(
        scheme: String
    ) {
        var record = planned((0..<3).map { Orders.slot($0) })
        var addresses: [ClusterRecord.Member.Address] = []
        var entries: [MemberList.Entry] = []
        for number in 0..<3 {
            let host = "\(scheme)://10.0.0.\(number + 1)"
            addresses.append(.init(clientURL: "\(host):2379", peerURL: "\(host):2380"))
            entries.append(.init(id: "e\(number)", name: "etcd\(number)", isLearner: false))
        }
        record.adopt(MemberList(clusterID: "c1", entries: entries), at: addresses)
        var cluster = DryRun(of: record, at: Orders.now.wall)
        let steps = cluster.migrate()
        #expect(steps.outline.filter { $0 != "." } == (scheme == "https" ? "aaa" : "aaaaaauua"))
        #expect(cluster.schemes == ["https https"])
    }

    @Test func `the status reports the certificates only while TLS is in use`() {
        func report(_ seen: Observation) -> ClusterStatus {
            status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        }
        let plain = report(DryRun().seen)
        #expect(plain.tls == nil && plain.condition(.certificatesValid) == nil)
        var seen = DryRun.secured().seen
        let expiry = seen.now.wall.advanced(by: .seconds(60))
        seen.certificates?.expiresAt = expiry
        #expect(report(seen).tls == TLSStatus(mode: .auto, expiresAt: expiry, rotation: nil))
        #expect(report(seen).condition(.certificatesValid)?.status == .true)
        #expect(report(seen).endpoints.allSatisfy { $0.hasPrefix("https://") })
        seen.certificates?.problem = "tls.key does not match"
        #expect(report(seen).condition(.certificatesValid)?.reason == "CertificatesInvalid")
        #expect(report(seen).condition(.degraded)?.status == .false)
        seen.now.wall = expiry
        #expect(report(seen).condition(.degraded)?.reason == "CertificatesExpired")
    }
}
