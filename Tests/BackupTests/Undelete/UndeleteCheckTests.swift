import BackupJobs
import Testing

/// What `undelete` refuses to write.
@Suite struct UndeleteCheckTests {
    private let volume = "persistentvolumes/disk"
    private let claim = "persistentvolumeclaims/shop/data"
    private let shop = "namespaces/shop"
    private let secret = "secrets/shop/password"
    private let cluster = SimulatedKubernetes()

    /// Deletes the keys of a bound volume and its claim, which leaves the disk.
    private func loseVolume(policy: String = "Delete", claimOwner: String? = nil) {
        cluster.create(shop)
        cluster.create(claim, owner: claimOwner)
        let reference = cluster.reference(claim)
        cluster.create(volume) { ($0.reclaimPolicy, $0.claim) = (policy, reference) }
        for path in [volume, claim] { cluster.remove(path) }
    }

    @Test(arguments: ["Delete", "Recycle"])
    func `a volume that would be reclaimed returns only after its claim`(policy: String)
        async throws
    {
        loseVolume(policy: policy)
        let refusal = try #require(try await cluster.plan(volume).refusals.first)
        #expect(refusal.contains("`undelete persistentvolumeclaims shop/data`"))
        #expect(try await cluster.plan(volume, allowing: [.volume]).refusals.isEmpty)
        #expect(try await cluster.plan(volume, allowing: [.unreadable]).refusals.count == 1)
        let plan = try await cluster.undelete(claim)
        #expect(plan.messages.contains("undelete persistentvolumes disk"))
        #expect(try await cluster.undelete(volume).refusals.isEmpty)
    }

    @Test func `a claim's deleted volume is named, and not written`() async throws {
        loseVolume()
        let plan = try await cluster.plan(shop, to: cluster.revision - 2)
        #expect(plan.paths == [claim])
        #expect(plan.messages.contains("volume disk of claim shop/data was deleted"))
    }

    @Test(arguments: [
        "another UID", "is being deleted", "is encrypted", "lost its owner", "a deleted namespace",
    ])
    func `only the original, lasting claim protects a volume`(problem: String) async throws {
        let set = "statefulsets/shop/db"
        cluster.create(set)
        loseVolume(claimOwner: set)
        try await cluster.undelete(claim)
        #expect(try await cluster.plan(volume).refusals.isEmpty)
        switch problem {
        case "another UID": cluster.update(claim) { $0.uid = "new" }
        case "is being deleted": cluster.delete(claim)
        case "lost its owner": cluster.delete(set)
        case "a deleted namespace": cluster.delete(shop)
        default:
            cluster.encryption["persistentvolumeclaims"] = "aescbc:v1:key"
            cluster.update(claim)
        }
        #expect(try await cluster.plan(volume).refusals.first?.contains(problem) == true)
    }

    @Test func `an encrypted volume is refused`() async throws {
        cluster.encryption["persistentvolumes"] = "aescbc:v1:key"
        loseVolume(policy: "Retain")
        #expect(try await cluster.plan(volume).refusals.first?.contains("is encrypted") == true)
    }

    @Test(arguments: [false, true])
    func `a later Retain is kept`(isFinished: Bool) async throws {
        cluster.create(claim)
        let reference = cluster.reference(claim)
        cluster.create(volume) { ($0.reclaimPolicy, $0.claim) = ("Delete", reference) }
        for path in [volume, claim] { cluster.delete(path) }
        cluster.wait(600)
        cluster.update(volume) { $0.reclaimPolicy = "Retain" }
        if isFinished { cluster.settle() }
        try await cluster.undelete(volume)
        cluster.settle()
        #expect(cluster[volume]?.reclaimPolicy == "Retain")
        #expect(cluster.erased.isEmpty)
    }

    @Test(arguments: [
        ["aescbc:v1:old", "aescbc:v1:new", "refused"], ["aescbc:v1:old", "", "refused"],
        ["", "aescbc:v1:new", "refused"], ["kms:v2:old", "kms:v2:new", "refused"],
        ["kms:v2:vault", "kms:v2:vault", "unknown"], ["aescbc:v1:old", "none", "unknown"],
        ["aescbc:v1:old", "aescbc:v1:old", "fine"], ["", "none", "fine"],
    ])
    func `a value needs an encryption that a live value has`(row: [String]) async throws {
        cluster.encryption["secrets"] = row[0].isEmpty ? nil : row[0]
        cluster.create(secret)
        cluster.delete(secret)
        cluster.encryption["secrets"] = row[1].isEmpty ? nil : row[1]
        if row[1] != "none" { cluster.create("secrets/other/a") }
        let plan = try await cluster.plan(secret)
        #expect(plan.refusals.isEmpty == (row[2] != "refused"))
        #expect(plan.messages.contains("cannot tell") == (row[2] == "unknown"))
        #expect(try await cluster.plan(secret, allowing: [.unreadable]).refusals.isEmpty)
    }

    @Test(arguments: ["v1", "v2"])
    func `a custom object needs its version in the live CRD`(version: String) async throws {
        let crd = "apiextensions.k8s.io/customresourcedefinitions/databases.example.com"
        for path in [crd, "example.com/databases/shop/pg"] { cluster.create(path) }
        cluster.delete(crd)
        cluster.settle()
        cluster.create(crd) { $0.version = version }
        #expect(try await cluster.plan(crd).refusals.isEmpty == (version == "v1"))
    }

    @Test func `a target that was already terminating is refused`() async throws {
        for path in [shop, secret] { cluster.create(path) }
        cluster.delete(shop)
        let point = cluster.revision
        cluster.settle()
        #expect(try await cluster.plan(shop, to: point).refusals.count == 1)
        try await cluster.undelete(shop, to: point, allowing: [.terminating])
        #expect(cluster[shop]?.isTerminating == true)
    }

    @Test func `only real clashes of cluster IPs and node ports are named`() async throws {
        let web = "services/specs/shop/web"
        cluster.create(web) { ($0.clusterIP, $0.nodePort) = ("10.0.0.1", 30080) }
        cluster.delete(web)
        cluster.create("services/specs/other/a") { $0.clusterIP = "10.0.0.2" }
        #expect(try await !cluster.plan(web).messages.contains("Service"))
        cluster.create("services/specs/other/b") { $0.clusterIP = "10.0.0.1" }
        cluster.create("services/specs/other/c") { $0.nodePort = 30080 }
        let messages = try await cluster.plan(web).messages
        #expect(messages.contains("cluster IP 10.0.0.1, which Service other/b has taken"))
        #expect(messages.contains("node port 30080, which Service other/c has taken"))
    }
}
