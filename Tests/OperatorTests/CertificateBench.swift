import Adapters
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import PKI
import ProcessesAndFiles
import StorageDoubles
import Testing

/// A cluster's certificates on a disk in memory, with a virtual date and members that only exist in
/// the record.
final class CertificateBench {
    static let day: Int64 = 86_400
    static let start: Int64 = 1_800_000_000
    static let providedRoot = "/provided-in-memory"

    let disk: MemoryDisk
    let cluster: ClusterDirectory
    var record: ClusterRecord
    var now = CertificateBench.start
    /// What each member reports of its clients.
    var report = ClientCertificateReports.Report.clients([], uptime: .seconds(3600))
    private(set) var manager: CertificateManager

    init(
        on disk: MemoryDisk = MemoryDisk(),
        slots: [ClusterRecord.Slot] = CertificateBench.localSlots
    ) throws {
        var resource = EtcdCluster(metadata: Metadata(name: "orders", namespace: "shop"))
        resource.spec.tls.mode = .auto
        let directory = try StateDirectory(creating: "/state", on: disk).cluster(resource.name)
        self.disk = disk
        cluster = directory
        record = ClusterRecord(cluster: resource, uid: "u", token: "t", slots: slots, source: "s")
        manager = CertificateManager(
            store: directory.certificates,
            delivery: directory.certificates
        )
    }

    static let localSlots: [ClusterRecord.Slot] = (0..<2).map {
        ClusterRecord.Slot(address: "192.0.2.1", block: 23_790, number: $0)
    }

    var tls: ClusterSpec.TLS {
        get { record.accepted.spec.tls }
        set { record.accepted.spec.tls = newValue }
    }

    var pki: String { cluster.path + "/pki" }

    // MARK: - Acting

    @discardableResult
    func reconcile() async throws -> CertificateObservation {
        let reports = Dictionary(uniqueKeysWithValues: record.members.map { ($0.name, report) })
        let survey = ClientCertificateReports(takenAt: Timestamp(seconds: now), reports: reports)
        let observed = await manager.reconcile(record, clients: survey, at: survey.takenAt)
        return try #require(observed)
    }

    /// Reconciles, restarts all members with the CAs that they get, and lets the operator see that.
    @discardableResult
    func roll() async throws -> CertificateObservation {
        let observed = try await reconcile()
        let hash = try #require(observed.trustHash)
        var launch = MemberLaunchConfig(program: "etcd", sha256: "0", arguments: [])
        launch.tls = MemberTLSConfig(trustHash: hash)
        for index in record.members.indices { record.members[index].launch = launch }
        return try await reconcile()
    }

    func restartOperator() {
        manager = CertificateManager(store: cluster.certificates, delivery: cluster.certificates)
    }

    func pass(days: Int64) { now += days * Self.day }

    func write(_ text: String, to path: String) throws {
        try disk.createDirectory(path.parent)
        try disk.replace(path, with: Array(text.utf8))
    }

    /// Writes a valid set from these CAs, and switches to it.
    func provide(client: CertificateAuthority, peer: CertificateAuthority) throws {
        try provide("server", try leaf(from: client), trusting: client)
        try provide("peer", try leaf(from: peer), trusting: peer)
        try provide("operator", try leaf(from: client, usages: [.client]), trusting: client)
        tls.mode = .provided
        tls.provided.server.directory = Self.providedRoot + "/server"
        tls.provided.peer.directory = Self.providedRoot + "/peer"
        tls.provided.operator.directory = Self.providedRoot + "/operator"
    }

    func provide(
        _ name: String,
        _ leaf: IssuedCertificate,
        trusting authority: CertificateAuthority
    ) throws {
        try write(leaf.certificate, to: "\(Self.providedRoot)/\(name)/tls.crt")
        try write(leaf.key, to: "\(Self.providedRoot)/\(name)/tls.key")
        try write(authority.certificate, to: "\(Self.providedRoot)/\(name)/ca.crt")
    }

    func authority(_ name: String) throws -> CertificateAuthority {
        try CertificateAuthority.create(name: name, now: now - 1_000 * Self.day)
    }

    /// Valid for 90 days, from so many days from now.
    func leaf(
        from authority: CertificateAuthority,
        hosts: [String] = ["192.0.2.1"],
        usages: [CertificateAuthority.Usage] = [.server, .client],
        inDays days: Int64 = 0
    ) throws -> IssuedCertificate {
        try authority.issue(
            name: "provided",
            hosts: hosts,
            usages: usages,
            validity: .seconds(90 * Self.day),
            now: now + days * Self.day
        )
    }

    // MARK: - Reading

    /// A file below `pki/`.
    func text(_ path: String) throws -> String {
        String(decoding: try disk.read("\(pki)/\(path)"), as: UTF8.self)
    }

    func file(_ name: String, of member: String = "orders-0") throws -> String {
        try text("members/\(member)/\(name)")
    }

    func certificate(_ name: String, of member: String = "orders-0") throws -> Certificate {
        try Certificate(pem: try file(name, of: member))
    }

    func trustedCount() throws -> Int { try Certificate.all(in: try file("peer-ca.pem")).count }

    func verifies(_ chain: String, by bundle: String, as usage: CertificateAuthority.Usage) -> Bool
    {
        (try? Certificate.verify(chain: chain, trusting: bundle, usage: usage, at: now)) != nil
    }

    /// Whether the files on the disk let members connect to each other, and the operator to them.
    func canConnect() throws -> Bool {
        let own = try text("operator/tls.pem")
        let trusted = try text("operator/ca.crt")
        var results: [Bool] = []
        for member in record.members {
            let server = try file("server.pem", of: member.name)
            let peer = try file("peer.pem", of: member.name)
            results.append(try Certificate(pem: server).matches(key: server))
            results.append(verifies(server, by: trusted, as: .server))
            results.append(
                verifies(own, by: try file("client-ca.pem", of: member.name), as: .client)
            )
            for other in record.members {
                let bundle = try file("peer-ca.pem", of: other.name)
                results.append(verifies(peer, by: bundle, as: .client))
            }
        }
        return !results.contains(false)
    }
}
