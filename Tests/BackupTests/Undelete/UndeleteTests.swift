import BackupJobs
import Controller
import Testing

/// Which objects `undelete` writes, and which it names.
@Suite struct UndeleteTests {
    private let shop = "namespaces/shop"
    private let crd = "apiextensions.k8s.io/customresourcedefinitions/databases.example.com"
    private let secret = "secrets/shop/password"
    private let claim = "persistentvolumeclaims/shop/data"
    private let web = "deployments/shop/web"
    private let pod = "pods/shop/web"
    private let cluster = SimulatedKubernetes()

    private func install() {
        for path in [shop, secret, claim, web] { cluster.create(path) }
        cluster.create(pod, owner: web)
        cluster.wait(600)
    }

    private func delete(_ paths: String...) {
        for path in paths { cluster.delete(path) }
        cluster.settle()
    }

    @Test(arguments: [false, true])
    func `a namespace returns as it was when it was marked as terminating`(isEncrypted: Bool)
        async throws
    {
        if isEncrypted { cluster.encryption["namespaces"] = "aescbc:v1:key" }
        cluster.create("secrets/shop/old")
        install()
        cluster.update(shop) { $0.content = "labeled" }
        cluster.create("configmaps/shop/new")
        cluster.wait(100)
        delete("secrets/shop/old")
        cluster.wait(100)
        let before = cluster.objects
        delete(shop)
        try await cluster.undelete(shop)
        #expect(cluster.objects == before)
        #expect(cluster.comparisons == 1)
    }

    @Test func `an unfinished deletion is canceled`() async throws {
        cluster.encryption["secrets"] = "aescbc:v1:key"
        install()
        cluster.update(secret) { $0.hasFinalizer = true }
        let before = cluster.objects
        cluster.delete(shop)
        cluster.settle(held: [secret])
        #expect(try await cluster.undelete(shop).cancelsDeletions)
        #expect(cluster.objects == before)
        #expect(try await cluster.plan(shop).paths.isEmpty)
    }

    @Test func `a namespace with no deletionTimestamp includes objects deleted just before`()
        async throws
    {
        install()
        cluster.remove(secret)
        cluster.wait(100)
        for path in [pod, shop] { cluster.remove(path) }
        #expect(try await cluster.plan(shop).paths == [shop, pod])
    }

    @Test func `an encrypted Secret is undeleted with its last value`() async throws {
        cluster.encryption["secrets"] = "aescbc:v1:key"
        install()
        cluster.update(secret) { $0.content = "new" }
        delete(secret)
        try await cluster.undelete(secret)
        #expect(cluster[secret]?.content == "new")
    }

    @Test func `undeleting a namespace or CRD selects only its own objects`() async throws {
        let inShop = ["example.org/things/shop/a", shop, "services/specs/shop/a"]
        let ofKind = [crd, "example.com/databases/a", "example.com/databases/billing/a"]
        let all = inShop + ofKind + ["pods/shop2/shop", "clusterroles/shop", "namespaces/specs"]
        for path in all { cluster.create(path) }
        let point = cluster.revision
        for path in all { cluster.remove(path) }
        #expect(try await cluster.plan(shop, to: point).paths == inShop)
        #expect(try await cluster.plan(crd, to: point).paths == ofKind)
        #expect(try await cluster.plan("namespaces/specs", to: point).paths == ["namespaces/specs"])
    }

    @Test func `an object that exists and is not being deleted stays as it is`() async throws {
        install()
        cluster.create("events/shop/a") { $0.isLeased = true }
        let point = cluster.revision
        delete(secret, "events/shop/a")
        cluster.create(secret)
        cluster.update(web) { $0.content = "edited" }
        let plan = try await cluster.plan(shop, to: point)
        #expect(plan.steps.map(\.action) == [.keepModified, .keepRecreated])
    }

    @Test func `an object is not undeleted into a deleted namespace`() async throws {
        install()
        delete(shop)
        let plan = try await cluster.plan(secret)
        #expect(plan.paths.isEmpty)
        #expect(plan.warnings.first?.hasPrefix("namespaces shop is deleted too") == true)
    }

    @Test func `a namespace that Helm emptied first returns whole`() async throws {
        install()
        let before = cluster.objects
        cluster.create("clusterroles/shop")
        delete(claim, web, secret, "clusterroles/shop")
        cluster.wait(30)
        delete(shop)
        let plan = try await cluster.undelete(shop)
        #expect(cluster.objects == before)
        #expect(plan.notes.count == 1)
        #expect(plan.messages.contains("\n  undelete clusterroles shop"))
    }

    @Test func `the point does not move back over an owned, leased or earlier deletion`()
        async throws
    {
        install()
        cluster.create("leases/shop/a") { $0.isLeased = true }
        cluster.wait(600)
        delete(secret)
        cluster.wait(60)
        delete(pod, "leases/shop/a")
        let before = cluster.objects
        delete(shop)
        try await cluster.undelete(shop)
        #expect(cluster.objects == before)
    }

    @Test(arguments: [false, true])
    func `moving the point back loses no later write`(isEncrypted: Bool) async throws {
        if isEncrypted { cluster.encryption["secrets"] = "aescbc:v1:key" }
        install()
        delete(web)
        cluster.update(secret) { $0.content = "rotated" }
        cluster.create("secrets/shop/new")
        delete(shop)
        let plan = try await cluster.undelete(shop)
        #expect(plan.paths == [web, shop, claim, pod, "secrets/shop/new", secret])
        #expect(cluster[secret]?.content == "rotated")
    }

    @Test func `a named point stays exact, and terminating contents are skipped and named`()
        async throws
    {
        install()
        for path in [secret, claim] { cluster.delete(path) }
        let point = cluster.revision
        delete(shop)
        let plan = try await cluster.plan(shop, to: point)
        #expect(plan.paths == [web, shop, pod])
        #expect(plan.messages.contains("undelete persistentvolumeclaims shop/data"))
        #expect(plan.messages.contains("undelete secrets shop/password"))
        #expect(try await cluster.plan(shop, to: point, allowing: [.terminating]).paths.count == 4)
    }

    @Test func `a named point needs no delta log`() async throws {
        install()
        let point = cluster.revision
        delete(secret)
        cluster.hasLog = false
        let plan = try await cluster.plan(secret, to: point)
        #expect(plan.paths == [secret])
        #expect(plan.messages.contains("other deletions are not listed"))
    }

    @Test(arguments: [0, 1, 2, 3, 100])
    func `a CRD returns with what its objects owned, also after an interruption`(limit: Int)
        async throws
    {
        cluster.encryption["secrets"] = "aescbc:v1:key"
        let (database, set) = ("example.com/databases/shop/pg", "statefulsets/shop/pg")
        for path in [shop, crd, database] { cluster.create(path) }
        for path in [set, secret] { cluster.create(path, owner: database) }
        for path in [claim, pod] { cluster.create(path, owner: set) }
        let before = cluster.objects.filter { $0.path != secret }
        cluster.wait(600)
        delete(crd)
        let plan = try await cluster.undelete(crd, limit: limit)
        try await cluster.undelete(crd)
        #expect(cluster.objects == before)
        #expect(plan.notes.count == 1)
        #expect(plan.messages.contains("owners are unknown"))
        #expect(plan.messages.contains("undelete secrets shop/password"))
    }

    @Test func `an orphaned object that was deleted later does not return with its owner`()
        async throws
    {
        install()
        cluster.update(web) { $0.isTerminating = true }
        cluster.update(pod) { $0.owners = [] }
        cluster.settle()
        cluster.wait(600)
        delete(pod)
        #expect(try await cluster.plan(web).paths == [web])
    }

    @Test func `the list of other deletions is capped`() async throws {
        install()
        let others = (10..<60).map { "configmaps/shop/\($0)" }
        for path in others { cluster.create(path) }
        let point = cluster.revision
        for path in others { cluster.delete(path) }
        delete(secret)
        let lines = try await cluster.plan(secret).notes.flatMap { $0.split(separator: "\n") }
        #expect(lines.count == 23)
        #expect(lines.last?.hasPrefix("  undelete namespaces shop --to t@\(point) ") == true)
    }

    @Test(arguments: [5, 7200] as [Int64])
    func `the way to the original of a recreated namespace is shown`(pause: Int64) async throws {
        install()
        let (before, point) = (cluster.objects, cluster.revision)
        delete(secret, shop)
        for path in [shop, claim] { cluster.create(path) }
        let advice = "undelete namespaces shop --to t@\(point) #"
        let first = try await cluster.undelete(shop)
        #expect(first.messages.contains("kubectl delete namespaces shop"))
        #expect(first.messages.contains(advice))
        cluster.wait(pause)
        delete(shop)
        #expect(try await cluster.plan(shop).messages.contains(advice + " earlier deletion"))
        try await cluster.undelete(shop, to: point)
        #expect(cluster.objects == before)
        cluster.wait(100)
        delete(shop)
        #expect(try await cluster.plan(shop).notes.isEmpty)
    }

    @Test func `a deletion that was undone is not offered as the original`() async throws {
        cluster.encryption["secrets"] = "aescbc:v1:key"
        install()
        for path in [shop, shop, secret, secret] {
            delete(path)
            #expect(try await cluster.undelete(path).notes.isEmpty)
            cluster.wait(100)
        }
    }

    @Test func `a missing deletion suggests keys with that name, or a point`() async throws {
        install()
        let point = cluster.revision
        delete(web, secret)
        let wrongKind = await #expect(throws: OperatorError.self) {
            _ = try await cluster.plan("configmaps/password")
        }
        #expect(wrongKind?.description.contains("`undelete secrets shop/password`") == true)
        let emptied = await #expect(throws: OperatorError.self) { _ = try await cluster.plan(shop) }
        #expect(emptied?.description.contains("namespaces shop --to t@\(point)`") == true)
    }
}
