import ClusterAPI
import ClusterModel
import Foundation
import Rules
import Testing

/// An externally managed etcd, in the state that a test needs.
struct ExternalEtcd {
    var clusterID = "c1"
    var entries = (1...3).map { entry($0) }
    var term: UInt64 = 4
    var index: UInt64 = 1000
    var revision: Int64 = 500

    static func url(_ number: Int) -> String { "http://10.0.0.\(number):2379" }

    static func entry(_ number: Int) -> MemberList.Entry {
        MemberList.Entry(
            id: EtcdMemberID(UInt64(number)),
            name: "etcd-\(number)",
            isLearner: false,
            peerURLs: ["http://10.0.0.\(number):2380"],
            clientURLs: [url(number)]
        )
    }

    /// A member's response, by default at its own URL.
    func response(of number: Int, at url: String? = nil) -> Endpoint {
        var probe = Probe(.serving)
        (probe.clusterID, probe.memberID) = (clusterID, EtcdMemberID(UInt64(number)))
        probe.leaderID = entries[0].id
        (probe.term, probe.appliedIndex, probe.revision) = (term, index, revision)
        let list = MemberList(clusterID: clusterID, entries: entries)
        return Endpoint(url: url ?? Self.url(number), probe: probe, list: list)
    }

    var responses: [Endpoint] { (1...3).map { response(of: $0) } }

    static func silence(at number: Int) -> Endpoint {
        Endpoint(url: url(number), probe: Probe(.unreachable, message: "timed out"), list: nil)
    }

    /// A record of an etcd that has never responded.
    static func declared(_ endpoints: [String] = [url(1)]) -> Observation {
        var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        cluster.spec.external = ClusterSpec.External()
        cluster.spec.external?.endpoints = endpoints
        cluster.spec.backup.store.folder = "/backups"
        var seen = Observation(name: Orders.name, spec: cluster.spec, now: Orders.now)
        seen.record = .read(
            ClusterRecord(external: cluster, uid: "u1", source: "orders.yaml", on: .machine)
        )
        return seen
    }

    /// All three members are recorded, and serve.
    static func known(_ endpoints: [String] = [url(1)]) -> Observation {
        declared(endpoints).probing(ExternalEtcd().responses).afterExternalSteps.afterExternalSteps
    }
}

extension Observation {
    /// A copy with these responses, assigned to the recorded members as the observer does.
    func probing(_ responses: [Endpoint]) -> Observation {
        var copy = self
        copy.endpoints = responses
        copy.memberList = responses.compactMap(\.list).first { $0.clusterID == known.clusterID }
        copy.members = known.members.map { member in
            var seen = MemberObservation(name: member.name, directory: .intact, process: .adopted)
            seen.probe = responses.first { $0.url == member.clientURL }?.probe ?? Probe(.unknown)
            return seen
        }
        return copy
    }

    /// The next observation, with the same responses.
    var afterExternalSteps: Observation {
        with { record in
            for case .external(let step) in plan(self).steps { record.apply(step, at: now.wall) }
        }.probing(endpoints)
    }
}

@Suite struct ExternalTests {
    private let etcd = ExternalEtcd()
    private let urls = (1...3).map(ExternalEtcd.url)

    private func note(_ reason: Reason, _ seen: Observation) -> String {
        plan(seen).notes.first { $0.reason == reason }?.message ?? ""
    }

    @Test(arguments: [3600, -3600])
    func `an external etcd's status has the client certificate's expiry`(secondsLeft: Int) {
        var seen = ExternalEtcd.known()
        let expiry = seen.now.wall.advanced(by: .seconds(secondsLeft))
        seen.certificates = CertificateObservation(expiresAt: expiry)
        let found = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(found.tls?.expiresAt == expiry)
        let isValid = found.condition(.certificatesValid)?.status == .true
        let isReady = found.condition(.ready)?.status == .true
        #expect(isValid == (secondsLeft > 0))
        #expect(isReady == isValid)
    }

    private func condition(_ kind: Condition.Kind, _ seen: Observation) -> Condition? {
        status(of: seen, plan: plan(seen), failure: nil, previous: nil).condition(kind)
    }

    private func scheduled(_ observation: Observation) -> Observation {
        var seen = observation
        seen.spec.backup.schedule = try? Schedule(parsing: "@hourly")
        seen.backups = BackupObservation(store: "/backups")
        return seen
    }

    // MARK: - First contact

    @Test func `an external etcd's cluster record is created before the etcd responds`() {
        var seen = ExternalEtcd.declared()
        seen.record = .absent
        #expect(plan(seen).steps == [.external(.create)])
        let waiting = ExternalEtcd.declared().probing([ExternalEtcd.silence(at: 1)])
        #expect(plan(waiting).steps.isEmpty)
        #expect(plan(waiting).phase == .pending)
        #expect(note(.externalUnreachable, waiting).contains("\(urls[0]): timed out"))
    }

    @Test
    func `an external etcd's first response sets its cluster ID, first revision and member URLs`() {
        let first = ExternalEtcd.declared().probing([etcd.response(of: 1)])
        #expect(note(.externalReplaced, first).isEmpty)
        let seen = first.afterExternalSteps
        #expect(seen.known.clusterID == "c1")
        #expect(seen.known.incarnation == first.known.incarnation)
        #expect(seen.known.origin?.cause == .external)
        #expect(seen.known.origin?.firstRevision == 500)
        #expect(seen.known.members.map(\.name) == ["etcd-1"])
        #expect(seen.known.externalURLs(after: seen.memberList) == urls)
        let all = seen.probing(etcd.responses).afterExternalSteps
        #expect(all.known.members.map(\.clientURL) == urls)
        #expect(all.known.brokenInvariant == nil)
        #expect(plan(all).steps.isEmpty)
    }

    @Test func `an external etcd that denies access is reported with the spec field to correct`() {
        var probe = Probe(.denied, message: "refused")
        func advice() -> String {
            let endpoint = Endpoint(url: urls[1], probe: probe, list: nil)
            let seen = ExternalEtcd.declared(urls).probing([ExternalEtcd.silence(at: 1), endpoint])
            return note(.externalUnreachable, seen)
        }
        #expect(advice().hasSuffix("spec.auth"))
        probe.failedHandshake = true
        #expect(advice().contains("check spec.external.tls, or use http://"))
        probe.connectionAdvice = "use http://"
        #expect(advice().hasSuffix(": refused; use http://"))
    }

    // MARK: - Members

    @Test func `behind a load balancer, the cluster record lists only the member that responded`() {
        let balancer = "http://etcd.example:2379"
        var seen = ExternalEtcd.declared([balancer])
        for number in [1, 2] {
            seen = seen.probing([etcd.response(of: number, at: balancer)]).afterExternalSteps
            #expect(seen.known.members.map(\.name) == ["etcd-\(number)"])
            #expect(seen.known.members.map(\.clientURL) == [balancer])
            #expect(seen.known.origins?.count == 1)
        }
        #expect(condition(.ready, seen)?.status == .true)
        #expect(condition(.ready, seen)?.message.contains("no working URL for 2 more") == true)
    }

    @Test
    func `replacing an external etcd's member updates client URLs and keeps the backup history`() {
        var changed = etcd
        changed.entries = [2, 3, 4].map(ExternalEtcd.entry)
        let responses = [ExternalEtcd.silence(at: 1)] + [2, 3, 4].map { changed.response(of: $0) }
        let seen = ExternalEtcd.known().probing(responses).afterExternalSteps
        #expect(seen.known.members.map(\.clientURL) == [2, 3, 4].map(ExternalEtcd.url))
        #expect(seen.known.origins?.count == 1)
    }

    @Test
    func `the cluster record omits external learners, and uses the ID if a name is invalid`() {
        var odd = etcd
        odd.entries[1].name = "../etcd"
        odd.entries[2].isLearner = true
        let seen = ExternalEtcd.declared().probing([1, 2].map { odd.response(of: $0) })
        let names = seen.afterExternalSteps.afterExternalSteps.known.members.map(\.name)
        #expect(Set(names) == ["etcd-1", "\(odd.entries[1].id)"])
    }

    @Test(
        arguments: [
            ("http://10.0.0.1:2379", "http://10.0.0.2:2379", true),
            ("https://10.0.0.1:2379", "http://10.0.0.2:2379", false),
            ("http://10.0.0.1:2379", "http://0.0.0.0:2379", false),
            ("http://10.0.0.1:2379", "http://[::]:2379", false),
            ("http://10.0.0.1:2379", "http://localhost:2379", false),
            ("http://10.0.0.1:2379", "http://127.0.0.1:2379", false),
            ("http://127.0.0.1:2379", "http://127.0.0.1:22379", true),
            ("http://127.0.0.1:2379", "http://10.0.0.2:2379", true),
            ("http://10.0.0.1:2379", "unix:///run/etcd.sock", false),
        ] as [(String, String, Bool)]
    )
    func `an advertised client URL is used only with the same scheme and a reachable host`(
        declared: String,
        advertised: String,
        isUsable: Bool
    ) {
        var entry = ExternalEtcd.entry(2)
        entry.clientURLs = [advertised]
        let usable = ExternalEtcd.declared([declared]).spec.external?.usableURLs(of: entry)
        #expect(usable == (isUsable ? [advertised] : []))
    }

    // MARK: - Timelines

    @Test(arguments: [(1, false), (600, false), (1_000_000_400, true)] as [(Int64, Bool)])
    func `an external etcd counts as restored from a snapshot only if its revision is bumped`(
        revision: Int64,
        isProof: Bool
    ) {
        let replaced = ExternalEtcd(term: 2, index: 603, revision: revision)
        let next = ExternalEtcd.known().probing(replaced.responses).afterExternalSteps
        let isFromSnapshot: Bool = next.known.origin?.isFromSnapshot ?? false
        #expect(isFromSnapshot == isProof)
    }

    @Test(
        arguments: [
            (4, 1000, 499, "revision went back"), (4, 8, 500, "index went back"),
            (2, 1000, 500, "term went back"), (4, 1100, 1_000_000_500, "revision jumped"),
            (4, 1_000_000_502, 1_000_000_500, "revision jumped"),
        ] as [(UInt64, UInt64, Int64, String)]
    )
    func `backups start a new history if term, index or revision drops, or the revision jumps`(
        term: UInt64,
        index: UInt64,
        revision: Int64,
        evidence: String
    ) {
        let restored = ExternalEtcd(term: term, index: index, revision: revision)
        let seen = scheduled(ExternalEtcd.known()).probing(restored.responses)
        #expect(note(.externalReplaced, seen).contains(evidence))
        #expect(plan(seen).jobs.isEmpty)
        #expect(plan(seen).facts.isEmpty)
        let next = seen.afterExternalSteps
        #expect(next.known.incarnation == seen.known.incarnation + 1)
        #expect(next.known.origin?.firstRevision == revision)
        if revision > 1_000_000_000 { #expect(next.known.origin?.isFromSnapshot == true) }
        #expect(plan(next).steps.isEmpty)
        #expect(next.view.dueBackup != nil)
    }

    @Test
    func `an external etcd's Raft position is saved only after a new term or many more entries`()
        throws
    {
        func facts(_ later: ExternalEtcd) -> [Fact] {
            let result = plan(ExternalEtcd.known().probing(later.responses))
            #expect(result.steps.isEmpty)
            return result.facts
        }
        #expect(facts(ExternalEtcd(index: 1100, revision: 600)).isEmpty)
        for later in [ExternalEtcd(term: 5), ExternalEtcd(index: 9_000_000, revision: 8_000_000)] {
            let position = try #require(RaftPosition(of: later.responses.map(\.probe)))
            #expect(facts(later) == [.raftPosition(position)])
        }
    }

    @Test func `the Raft term and index are read only from a voter that has a leader`() {
        var (leaderless, learner) = (etcd.response(of: 1).probe, etcd.response(of: 2).probe)
        leaderless.verdict = .noLeader
        learner.isLearner = true
        #expect(RaftPosition(of: [leaderless, learner]) == nil)
        let earlier = ExternalEtcd(index: 900).response(of: 3).probe
        #expect(RaftPosition(of: [leaderless, learner, earlier])?.index == 900)
    }

    @Test
    func `backups start a new history once when a backup job finds that etcd's data diverged`() {
        var seen = scheduled(ExternalEtcd.known())
        let timeline = seen.known.timeline
        seen.backups?.divergence = .init(from: timeline, evidence: "revision 7 differs")
        #expect(note(.externalReplaced, seen).contains("revision 7 differs"))
        #expect(seen.afterExternalSteps.known.origins?.count == 2)
        #expect(plan(seen.afterExternalSteps).steps.isEmpty)
    }

    @Test func `a new external cluster ID is accepted only from an endpoint in the spec`() {
        let other = ExternalEtcd(clusterID: "c2")
        let otherEtcd = ExternalEtcd.known()
            .probing([ExternalEtcd.silence(at: 1), other.response(of: 2)])
        #expect(plan(otherEtcd).steps.isEmpty)
        let replaced = ExternalEtcd.known().probing(other.responses)
        #expect(note(.externalReplaced, replaced).contains("from c1 to c2"))
        #expect(replaced.afterExternalSteps.known.clusterID == "c2")
    }

    @Test func `endpoints of different etcd clusters are reported as ExternalAmbiguous`() {
        let responses = [etcd.response(of: 1), ExternalEtcd(clusterID: "c2").response(of: 2)]
        let first = ExternalEtcd.declared(urls).probing(responses)
        #expect(plan(first).steps.isEmpty)
        let later = ExternalEtcd.known(urls).probing(responses).afterExternalSteps
        #expect(later.known.clusterID == "c1")
        for seen in [first, later] {
            #expect(condition(.ready, seen)?.reason == "ExternalAmbiguous")
        }
    }

    @Test(arguments: ["c1", "c2"])
    func `editing an external etcd's endpoints replaces the recorded addresses`(clusterID: String) {
        let url = ExternalEtcd.url(9)
        var seen = ExternalEtcd.known().with { $0.accepted.spec.external?.endpoints = [url] }
        seen.spec = seen.known.accepted.spec
        #expect(seen.known.externalURLs(after: seen.memberList) == [url])
        let response = ExternalEtcd(clusterID: clusterID).response(of: 1, at: url)
        let record = seen.probing([response]).afterExternalSteps.known
        #expect(!record.hasNewEndpoints)
        #expect(record.members.map(\.clientURL) == [url])
        #expect(record.origins?.count == (clusterID == "c1" ? 1 : 2))
    }

    // MARK: - Status

    @Test func `an external etcd with one member down is Degraded but still Ready`() {
        let responses = [etcd.response(of: 1), etcd.response(of: 2), ExternalEtcd.silence(at: 3)]
        let seen = ExternalEtcd.known().probing(responses)
        #expect(plan(seen).steps.isEmpty)
        #expect(condition(.ready, seen)?.status == .true)
        #expect(condition(.degraded, seen)?.reason == "MembersNotServing")
    }

    @Test func `an unreachable external etcd is not Ready, and gets no backup`() {
        let seen = scheduled(ExternalEtcd.known()).probing((1...3).map(ExternalEtcd.silence))
        #expect(condition(.ready, seen)?.reason == "ExternalUnreachable")
        #expect(condition(.quorumHealthy, seen)?.status == .false)
        #expect(seen.view.dueBackup == nil)
    }

    @Test func `an external etcd is Ready only with a healthy backup`() {
        var seen = scheduled(ExternalEtcd.known())
        #expect(condition(.ready, seen)?.reason == "NoBackup")
        seen.backups?.failure = "the store is down"
        #expect(condition(.ready, seen)?.reason == "BackupFailing")
        seen.backups?.failure = nil
        seen.backups?.last = BackupTests.last(ago: 60)
        #expect(condition(.ready, seen)?.status == .true)
    }

    @Test(arguments: [Alarm.Kind.noSpace, .corrupt])
    func `an external etcd's alarm is reported, but not disarmed`(kind: Alarm.Kind) {
        var seen = ExternalEtcd.known()
        seen.alarms = [Alarm(kind, memberID: etcd.entries[0].id)]
        #expect(plan(seen).steps.isEmpty)
        #expect(condition(.ready, seen)?.message.contains(kind.rawValue) == true)
    }

    // MARK: - Commands and the record

    @Test func `deleting an external cluster's resource stops no member`() {
        let seen = ExternalEtcd.known().with { $0.want(.deleted) }.undeclared
        #expect(plan(seen).steps == [.discard])
    }

    @Test func `an external etcd allows no operation except backups`() {
        var seen = ExternalEtcd.known()
        #expect(ClusterModel.Operation.allCases.filter(seen.view.permits) == [.backups])
        #expect(seen.known.obstacleToRestore?.contains("--only-prefix") == true)
        seen.replacement = ReplacementStatus(request: "\(etcd.entries[1].id)/1")
        #expect(plan(seen).replacement?.refusal?.contains("only reads") == true)
        #expect(plan(seen).steps.isEmpty)
    }

    @Test
    func `an external etcd's cluster record round-trips through JSON with the phase external`()
        throws
    {
        for record in [ExternalEtcd.declared().known, ExternalEtcd.known().known] {
            let data = try JSONEncoder().encode(record)
            #expect(String(decoding: data, as: UTF8.self).contains(#""phase":"external""#))
            #expect(try JSONDecoder().decode(ClusterRecord.self, from: data) == record)
        }
    }
}
