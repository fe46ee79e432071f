import Adapters
import ClusterAPI
import ClusterModel
import Controller
import ProcessesAndFiles
import Synchronization
import Testing

@Suite struct UserLifecycleTests {
    private static let spec = "replicas: 3, tls: { mode: Disabled }"
    private static let tls = "tls: { mode: Auto }"
    private static let standby = "standby: { cluster: db, store: { file: { path: /b } } }"
    private static let read = "{ prefix: /shop/, access: Read }"

    private let etcd = MemoryUsers()

    private func runningStage() async throws -> WorkerStage {
        let stage = try WorkerStage(userRequests: etcd)
        try await stage.bringUp(Self.spec)
        return stage
    }

    /// Starts the next operator on a changed record.
    private func restart(
        _ stage: WorkerStage,
        changing change: (inout ClusterRecord) -> Void
    ) throws -> WorkerStage {
        var record = try #require(try stage.cluster.record())
        change(&record)
        try stage.cluster.save(record)
        return try WorkerStage(after: stage, userRequests: etcd)
    }

    private var usersInEtcd: [String] {
        let all = etcd.users.withLock { $0 }
        return all.filter { $0.value.roles != nil }.keys.sorted()
    }

    private func ready(_ resource: String, in stage: WorkerStage) throws -> Condition? {
        let all = try stage.cluster.users.resources()
        return all.first { $0.metadata.name == resource }?.status?.ready
    }

    /// The stored credentials of an etcd user; empty if there are none.
    private func files(_ username: String, in stage: WorkerStage) throws -> [String: String] {
        let user = UserResource(metadata: Metadata(name: username))
        return try stage.cluster.users.credentials(of: user)?.files ?? [:]
    }

    @Test func `a changed username replaces the etcd user and its credentials`() async throws {
        let stage = try await runningStage()
        stage.declare(Self.spec, users: ["app": Self.read], usernames: ["app": "shop"])
        await stage.pass(3)
        #expect(usersInEtcd == ["shop"])
        #expect(try files("shop", in: stage)["username"] == "shop")

        stage.declare(Self.spec, users: ["app": Self.read], usernames: ["app": "cart"])
        await stage.pass(10)
        #expect(usersInEtcd == ["cart"])
        #expect(try files("shop", in: stage).isEmpty)
        #expect(try files("cart", in: stage)["username"] == "cart")
    }

    @Test func `a restarted operator keeps listing EtcdUsers while it reads their files`()
        async throws
    {
        let first = try await runningStage()
        first.declare(Self.spec, users: ["app": Self.read])
        await first.pass(3)
        let next = try restart(first) { _ in }
        await next.pass()
        #expect(try ready("app", in: next) != nil)
    }

    @Test func `a second EtcdUser for one username is rejected until the first is deleted`()
        async throws
    {
        let stage = try await runningStage()
        let usernames: [String: String] = ["app": "shop"]
        stage.declare(Self.spec, users: ["app": "", "shop": Self.read], usernames: usernames)
        await stage.pass(3)
        let rejected = try #require(try ready("app", in: stage))
        #expect(rejected.reason == "SpecRejected")
        #expect(rejected.message.hasPrefix("EtcdUser shop already declares user shop"))
        #expect(try ready("shop", in: stage)?.reason == "AuthenticationDisabled")
        let before = etcd.users.withLock { $0 }
        #expect(before["shop"]?.grants?.count == 1)

        stage.declare(Self.spec, users: ["app": ""], usernames: usernames)
        await stage.pass(10)
        #expect(try ready("app", in: stage)?.reason == "AuthenticationDisabled")
        let after = etcd.users.withLock { $0 }
        #expect(after["shop"]?.grants?.count == 0)
        #expect(try !stage.cluster.journal().contains { $0.kind == "DeleteUser" })
    }

    @Test func `users inherited from a standby's source are kept until declared or deleted`()
        async throws
    {
        let running = try await runningStage()
        let stage = try restart(running) { $0.ownUsers = ["old"] }
        for name in ["cart", "old", "shop"] {
            let user = UserObservation(roles: [UserObservation.rolePrefix + name], grants: [])
            etcd.users.withLock { $0[name] = user }
        }
        func warning() throws -> String {
            let all: [String] = try stage.cluster.status()?.warnings ?? []
            return all.first { $0.contains("promotion") } ?? ""
        }
        stage.declare(Self.spec)
        await stage.pass(40)
        #expect(usersInEtcd == ["cart", "shop"])
        #expect(try warning().contains(": cart, shop;"))

        etcd.users.withLock { $0["cart"] = UserObservation(roles: nil, grants: []) }
        etcd.revision.withLock { $0 += 1 }
        await stage.pass(35)
        #expect(try warning().contains(": shop;"))

        stage.declare(Self.spec, users: ["shop": Self.read])
        await stage.pass(3)
        #expect(try warning().isEmpty)

        stage.declare(Self.spec)
        await stage.pass(10)
        #expect(usersInEtcd.isEmpty)
    }

    @Test func `promoting a standby applies the password that was issued before the promotion`()
        async throws
    {
        let running = try await runningStage()
        let standby = try restart(running) { $0.activity = .rebuilding(.standby(nil)) }
        let users: [String: String] = ["shop": Self.read, "root": Self.read]
        standby.declare(Self.spec, users: users.merging(["cart": ""]) { first, _ in first })
        await standby.pass(3)
        let password = try #require(try files("shop", in: standby)["password"])
        let condition = try #require(try ready("shop", in: standby))
        #expect(condition.status == .true && condition.reason == "Standby")
        #expect(try ready("root", in: standby)?.reason == "UserConflict")
        #expect(condition.message.hasPrefix("the credentials are ready"))
        #expect(try files("root", in: standby).isEmpty)
        #expect(usersInEtcd.isEmpty)

        #expect(try !files("cart", in: standby).isEmpty)
        standby.declare(Self.spec, users: users)
        await standby.pass(10)
        #expect(try files("cart", in: standby).isEmpty)

        let promoted = try restart(standby) { $0.activity = .serving }
        promoted.declare(Self.spec, users: users)
        await promoted.pass(3)
        #expect(usersInEtcd == ["shop"])
        let applied = etcd.passwords.withLock { $0 }
        #expect(applied == [password])
    }

    @Test func `a standby issues certificates only to users that its source manages`() async throws
    {
        let spec = "\(Self.tls), auth: { enabled: true }, \(Self.standby)"
        let users: [String: String] = ["shop": Self.read, "admin": Self.read]
        let first = try WorkerStage(userRequests: etcd)
        first.setClock(by: CertificateBench.start)
        first.declare(spec, users: users)
        await first.pass(8)
        let early = try files("shop", in: first)
        #expect(early["password"] != nil && early["ca.crt"] != nil && early["tls.key"] == nil)
        #expect(early["endpoints"]?.hasPrefix("https://") == true)

        let next = try restart(first) { $0.inheritance = InheritedMetadata(users: ["shop"]) }
        next.setClock(by: CertificateBench.start + 60)
        next.declare(spec, users: users)
        await next.pass(3)
        let shop = try files("shop", in: next)
        #expect(shop["tls.crt"] != nil && shop["password"] == early["password"])
        let admin = try files("admin", in: next)
        #expect(admin["password"] != nil && admin["tls.crt"] == nil && admin["tls.key"] == nil)
    }

    private func stageWithTLS() async throws -> WorkerStage {
        let stage = try WorkerStage(userRequests: etcd)
        stage.setClock(by: CertificateBench.start)
        stage.declare(Self.tls)
        await stage.pass(4)
        try await stage.bringUp(Self.tls)
        return stage
    }

    @Test func `while authentication is off, a first certificate needs auth.enabled false`()
        async throws
    {
        let stage = try await stageWithTLS()
        stage.declare(Self.tls, users: ["shop": Self.read])
        await stage.pass(3)
        let names: [String] = try files("shop", in: stage).keys.sorted()
        #expect(names == ["ca.crt", "endpoints", "password", "username"])
        let condition = try #require(try ready("shop", in: stage))
        #expect(condition.reason == "AuthenticationDisabled")
        #expect(condition.message.contains("auth: {enabled: true}"))

        stage.declare("\(Self.tls), auth: { enabled: false }", users: ["shop": Self.read])
        await stage.pass(3)
        let issued = try #require(try files("shop", in: stage)["tls.crt"])

        stage.declare(Self.tls, users: ["shop": Self.read, "cart": ""])
        await stage.pass(3)
        #expect(try files("shop", in: stage)["tls.crt"] == issued)
        #expect(try files("cart", in: stage)["tls.crt"] == nil)

        stage.setClock(by: 340 * CertificateBench.day)
        await stage.pass(35)
        let renewed = try #require(try files("shop", in: stage)["tls.crt"])
        #expect(renewed != issued)
    }

    @Test func `a new user gets no credentials until the wanted authentication is on`() async throws
    {
        let stage = try await stageWithTLS()
        stage.declare("\(Self.tls), auth: { enabled: true }", users: ["shop": Self.read])
        await stage.pass(3)
        #expect(try files("shop", in: stage).isEmpty)
        #expect(try ready("shop", in: stage)?.reason == "AuthenticationPending")

        let auth = AuthMembers()
        auth.state.withLock { $0.savesPasswords = false }
        stage.members.change { $0.auth = auth }
        await stage.pass(15)
        #expect(auth.now.isEnabled)
        #expect(try files("shop", in: stage)["tls.crt"] != nil)
    }

    @Test func `a user gets its certificate once authentication is turned on with etcdctl`()
        async throws
    {
        let stage = try await stageWithTLS()
        stage.declare(Self.tls, users: ["shop": Self.read])
        await stage.pass(3)
        #expect(try files("shop", in: stage)["tls.crt"] == nil)

        let auth = AuthMembers()
        auth.state.withLock { $0.isEnabled = true }
        stage.members.change { $0.auth = auth }
        await stage.pass(10)
        #expect(try files("shop", in: stage)["tls.crt"] != nil)
    }

    @Test func `a standby whose spec omits authentication issues no certificates`() async throws {
        let spec = "\(Self.tls), \(Self.standby)"
        let first = try WorkerStage(userRequests: etcd)
        first.setClock(by: CertificateBench.start)
        first.declare(spec)
        await first.pass(8)
        let next = try restart(first) { $0.inheritance = InheritedMetadata(users: ["shop"]) }
        next.setClock(by: CertificateBench.start + 60)
        next.declare(spec, users: ["shop": Self.read])
        await next.pass(3)
        let shop = try files("shop", in: next)
        #expect(shop["password"] != nil && shop["tls.crt"] == nil && shop["gateway.crt"] == nil)
        #expect(try ready("shop", in: next)?.reason == "AuthenticationDisabled")
    }
}
