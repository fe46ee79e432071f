import Adapters
import Agent
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdClient
import Logging
import ProcessesAndFiles
import StorageDoubles
import Synchronization
import TLS
import TestKit
import Testing

/// Jobs that fail once `mayEnd` is open.
private final class HeldWork: BackupWork {
    let mayEnd = Latch()
    let failure = Mutex(OperatorError(.store, "the store is full"))

    func run(_ job: BackgroundJob) async throws(OperatorError) {
        await mayEnd.wait()
        throw failure.withLock { $0 }
    }

    func cancelFetch() async {}
    func dropFetchedSnapshot() async throws(OperatorError) {}
}

@Suite struct WorkAgentTests {
    private static let path = "/volume/clusters/default/orders"
    /// Of "abc".
    private static let sha256 = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"

    private let disk: MemoryDisk
    private let work: HeldWork
    private let root: StateDirectory
    private let agent: WorkAgent
    private let recipient = AgentRequest.Recipient(member: "orders-work", podUID: "pod")

    init() throws {
        let disk = MemoryDisk()
        try disk.createDirectory("/volume")
        let work = HeldWork()
        let root = try StateDirectory(volume: "/volume", on: disk)
        let cluster = ClusterName(name: "orders")
        self.disk = disk
        self.work = work
        self.root = root
        agent = WorkAgent(
            AgentIdentity(cluster: cluster, member: "orders-work", podUID: "pod", podIP: "::1"),
            volume: root,
            work: work,
            clocks: .machine,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        )
    }

    private func record(uid: String = "aa") -> ClusterRecord {
        ClusterRecord(
            cluster: EtcdCluster(metadata: Metadata(name: "orders")),
            uid: uid,
            token: "orders-aa",
            slots: [ClusterRecord.Slot(member: "orders-0", domain: "orders-peers.default.svc")],
            source: "test"
        )
    }

    @discardableResult
    private func observe(_ record: ClusterRecord, epoch: UInt64 = 2) throws -> WorkReport {
        try agent.observe(AgentRequest.ObserveWork(to: recipient, record: record, epoch: epoch))
    }

    @discardableResult
    private func send(_ order: WorkCommand, _ sequence: UInt64) async throws -> AgentCommandResult {
        let serial = MemberCommand.Serial(epoch: 2, sequence: sequence)
        let request = AgentRequest.ExecuteWork(order, to: recipient, uid: "aa", serial: serial)
        return try await agent.execute(request)
    }

    @Test func `credentials sent for backup jobs are stored in /dev/shm and outlast the request`()
        throws
    {
        var named = record()
        var reference = ClusterSpec.Backup.SecretRef()
        reference.name = "user"
        reference.key = "line"
        named.accepted.spec.auth.credentialsSecretRef = reference
        var request = AgentRequest.ObserveWork(to: recipient, record: named, epoch: 2)
        for version in ["one", "two"] {
            var credentials = JobCredentials()
            credentials.authorities = "CAs"
            credentials.identity = SecretText("key \(version)")
            credentials.rootUsers = SecretText("root:r\netcd-operator:\(version)\n")
            credentials.user = SecretText("admin:\(version)")
            request.credentials = credentials
            _ = try agent.observe(request)
        }
        #expect(!"\(request)".contains("key two"))
        try observe(named)
        let directory = root.cluster(ClusterName(name: "orders"))
        let key = try directory.operatorFiles().key
        #expect(try disk.read(key) == Array("key two".utf8))
        #expect(try disk.target(of: key)?.hasPrefix("/dev/shm/") == true)
        let user = try #require(try directory.record()?.accepted.spec.auth.credentialsFile)
        #expect(user.hasPrefix("/dev/shm/"))
        #expect(try disk.read(user) == Array("admin:two".utf8))
        try observe(record())
        #expect(try directory.user()?.password == "two")
        #expect(try disk.target(of: directory.passwords.path)?.hasPrefix("/dev/shm/") == true)
    }

    @Test
    func `backup jobs stop using a certificate removed from an external etcd's Secret`() throws {
        var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        cluster.spec.external = ClusterSpec.External()
        cluster.spec.external?.endpoints = ["https://etcd:2379"]
        cluster.spec.external?.secretName = "client"
        let external = ClusterRecord(external: cluster, uid: "aa", source: "", on: .kubernetes)
        var request = AgentRequest.ObserveWork(to: recipient, record: external, epoch: 2)
        let directory = root.cluster(ClusterName(name: "orders"))
        for (authorities, identity) in [("CA", "key"), ("", "key"), ("CA", "")] {
            var credentials = JobCredentials()
            credentials.authorities = authorities
            credentials.identity = SecretText(identity)
            request.credentials = credentials
            _ = try agent.observe(request)
            let settings = try #require(try directory.externalTLS())
            #expect((settings.trustedCAs == nil) == authorities.isEmpty)
            #expect((settings.key == nil) == identity.isEmpty)
        }
    }

    @Test func `a backup PVC maps to a directory below its mount path`() {
        var pvc = ClusterSpec.Backup.PVC()
        pvc.claimName = "backups"
        pvc.path = "/a/b/"
        var spec = ClusterSpec()
        spec.backup.store.pvc = pvc
        let mounts = WorkMounts(spec)
        #expect(mounts.claims.map(\.mountPath) == ["/mnt/backups"])
        #expect(mounts.localSpec.backup.store.folder == "/mnt/backups/a/b")
        #expect(mounts.localSpec.backup.store.pvc == nil)
    }

    @Test func `backup jobs use the etcd binary that is installed in their Pod`() throws {
        var declared = record()
        declared.accepted.spec.engine = .etcd(version: "3.6", binary: "", image: "etcd:1")
        declared.applied = declared.accepted
        try observe(declared)
        let stored = try root.cluster(declared.cluster).record()
        let expected = ClusterSpec.Engine.etcd(version: "3.6", binary: "/opt/etcd/etcd")
        #expect(stored?.accepted.spec.engine == expected)
    }

    @Test func `no backup job starts until the store's Secret has its keys`() async throws {
        var secret = ClusterSpec.Backup.SecretRef()
        secret.name = "s3"
        var s3 = ClusterSpec.Backup.S3()
        s3.bucket = "a"
        s3.region = "b"
        s3.credentialsSecretRef = secret
        var declared = record()
        declared.accepted.spec.backup.store.s3 = s3
        let problem = try observe(declared).problem
        #expect(problem?.contains("AWS_ACCESS_KEY_ID") == true)
        await #expect(throws: OperatorError.self) { try await send(.startJob(job: .drill), 1) }

        let mount = WorkMounts.secretsPath + "/s3"
        try disk.createDirectory(mount)
        try disk.replace(mount + "/AWS_ACCESS_KEY_ID", with: Array("id\n".utf8))
        try disk.replace(mount + "/AWS_SECRET_ACCESS_KEY", with: Array("key".utf8))
        #expect(try observe(declared).problem == nil)
        let stored = try root.cluster(declared.cluster).record()
        let file = try #require(stored?.accepted.spec.backup.store.s3?.credentialsFile)
        let text = String(decoding: try disk.read(file), as: UTF8.self)
        #expect(text == "[default]\naws_access_key_id = id\naws_secret_access_key = key\n")
    }

    private func azureStore(secret name: String) -> ClusterSpec.Backup.Store {
        var secret = ClusterSpec.Backup.SecretRef()
        secret.name = name
        var azure = ClusterSpec.Backup.Azure()
        azure.account = "account"
        azure.container = name
        azure.credentialsSecretRef = secret
        var store = ClusterSpec.Backup.Store()
        store.azure = azure
        return store
    }

    private func mount(secret name: String, key: String) throws {
        let mount = "\(WorkMounts.secretsPath)/\(name)"
        try disk.createDirectory(mount)
        try disk.replace("\(mount)/\(key)", with: Array("\(name)==\n".utf8))
    }

    @Test(arguments: [
        ("AZURE_STORAGE_SAS_TOKEN", "AZURE_STORAGE_SAS_TOKEN"), ("storageKey", "AZURE_STORAGE_KEY"),
    ])
    func `an Azure Secret is written as a file of environment variables`(
        key: String,
        variable: String
    ) throws {
        var declared = record()
        declared.accepted.spec.backup.store = azureStore(secret: "one")
        #expect(try observe(declared).problem?.contains("AZURE_STORAGE_KEY") == true)
        try mount(secret: "one", key: key)
        #expect(try observe(declared).problem == nil)
        let stored = try root.cluster(declared.cluster).record()
        let file = try #require(stored?.accepted.spec.backup.store.azure?.credentialsFile)
        #expect(try disk.read(file) == Array("\(variable)=one==\n".utf8))
    }

    @Test(arguments: [("one", "two"), ("two", "one")])
    func `a backup job can start when only one of two backup stores has its Secret`(
        present: String,
        absent: String
    )
        async throws
    {
        var declared = record()
        declared.accepted.spec.backup.store = azureStore(secret: "one")
        declared.accepted.spec.backup.secondary.store = azureStore(secret: "two")
        #expect(try observe(declared).problem?.contains("Secret one") == true)
        try mount(secret: present, key: "AZURE_STORAGE_KEY")
        let report = try observe(declared)
        #expect(report.problem == nil)
        let warnings: [String] = report.backups?.warnings ?? []
        #expect(warnings.contains { $0.contains("Secret \(absent) does not exist") })
        work.mayEnd.open()
        let started = try await send(.startJob(job: .checkStore), 1)
        #expect(started.job != nil)
    }

    @Test
    func `a standby cluster needs the Secrets for its source's backups only until it is promoted`()
        throws
    {
        var keys = ClusterSpec.Backup.SecretRef()
        keys.name = "keys"
        keys.key = "key"
        var standby = ClusterSpec.Standby()
        standby.cluster = "source"
        standby.store = azureStore(secret: "source")
        var declared = record()
        declared.accepted.spec.standby = standby
        declared.accepted.spec.backup.keySecretRef = keys
        let source = try #require(WorkMounts(declared.accepted.spec).localSpec.standbySource)
        #expect(source.keyFile == WorkMounts.copiesPath + "/keys")
        #expect(
            source.store.azure?.credentialsFile == WorkMounts.copiesPath + "/standby-credentials"
        )
        #expect(try observe(declared).problem != nil)
        declared.accepted.spec.standby?.promote = true
        #expect(try observe(declared).problem == nil)
    }

    @Test func `the cluster record given to backup jobs omits the members' images and arguments`()
        throws
    {
        var declared = record()
        declared.members[0].launch = MemberLaunchConfig(
            program: "image:1",
            sha256: "a",
            arguments: []
        )
        try observe(declared)
        let stored = try #require(try root.cluster(declared.cluster).record())
        #expect(stored.members[0].launch == nil)
    }

    @Test
    func `the backup work Pod refuses requests from a superseded operator or for another cluster`()
        async throws
    {
        try observe(record(), epoch: 3)
        #expect(throws: OperatorError.self) { try observe(record(), epoch: 2) }
        #expect(throws: OperatorError.self) { try observe(record(uid: "bb"), epoch: 3) }
        await #expect(throws: OperatorError.self) { try await send(.startJob(job: .drill), 9) }
    }

    @Test(.timeLimit(.minutes(1)))
    func `a repeated request does not start a backup job twice, and its result is reported`()
        async throws
    {
        try observe(record())
        let first = try await send(.startJob(job: .checkStore), 2).required(\.job)
        let second = try await send(.startJob(job: .checkStore), 1).job
        #expect(second == first)
        let other = WorkCommand.startJob(job: .take(BackupJobRequest("due")))
        await #expect(throws: OperatorError.self) { try await send(other, 3) }
        var report = try observe(record())
        #expect(report.running == [first])
        work.mayEnd.open()
        try await eventually("the job ends") {
            report = try observe(record())
            return !report.results.isEmpty
        }
        #expect(report.results.first?.failure?.code == .store)
        #expect(report.running.isEmpty)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a failed job's error is reported as it is, with its kind`() async throws {
        let error = OperatorError(.store, "no S3 credentials found").caused(by: .credentials)
        work.failure.withLock { $0 = error }
        work.mayEnd.open()
        try observe(record())
        try await send(.startJob(job: .checkStore), 1)
        try await eventually("the job ends") { try !observe(record()).results.isEmpty }
        #expect(try observe(record()).results[0].failure == error)
    }

    @Test
    func
        `the backup work Pod accepts a pre-restore backup, even twice, only if its hash matches`()
        async throws
    {
        var restore = ClusterSpec.Restore()
        restore.id = "undo"
        let time = Timestamp(seconds: 0, nanoseconds: 0)
        var recovery = Recovery(why: "test", at: time)
        recovery.restore = PreparedRestore(restore, tried: time)
        recovery.salvaged = Recovery.SourceSnapshot(
            snapshot: "a",
            hasHash: true,
            revision: 5,
            bump: 0
        )
        recovery.source = Recovery.Source(
            survivor: "orders-0",
            lastTerm: 1,
            lastIndex: 1,
            undecided: 0,
            token: "a"
        )
        var restoring = record()
        restoring.activity = .rebuilding(.switching(recovery, nil))
        let keep = WorkCommand.keepSafetyBackup(record: restoring, sha256: Self.sha256)
        try observe(record())
        await #expect(throws: OperatorError.self) { try await send(keep, 1) }
        try await send(.writeSnapshot(chunk: SnapshotChunk(Array("ab".utf8)), offset: 0), 2)
        await #expect(throws: OperatorError.self) { try await send(keep, 3) }
        try await send(.writeSnapshot(chunk: SnapshotChunk(Array("c".utf8)), offset: 2), 4)
        try await send(keep, 5)
        try await send(keep, 6)
        #expect(try observe(record()).unstoredSafetyBackups == ["undo"])
    }

    @Test
    func `the backup work Pod's file read API serves a downloaded snapshot, but not cluster.json`()
        async throws
    {
        try observe(record())
        try disk.createDirectory(Self.path + "/restore")
        try disk.replace(Self.path + "/restore/snapshot-1.db", with: Array("abc".utf8))
        let result = try await send(.readSnapshot(path: "restore/snapshot-1.db", offset: 0), 1)
        #expect(result.sha256 == Self.sha256)
        let other = WorkCommand.readSnapshot(path: "cluster.json", offset: 0)
        await #expect(throws: OperatorError.self) { try await send(other, 2) }
    }
}
