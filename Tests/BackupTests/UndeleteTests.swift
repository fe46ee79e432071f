import BackupJobs
import Testing

private func field(_ number: UInt8, _ content: [UInt8]) -> [UInt8] {
    [number << 3 | 2, UInt8(content.count)] + content
}

private func stored(_ object: [UInt8]) -> [UInt8] { Array("k8s\0".utf8) + field(2, object) }

private let live: [UInt8] = stored(field(1, field(1, Array("deletionTimestamp".utf8))))
private let marked: [UInt8] = stored(field(1, field(9, [8, 1])))
private let encrypted: [UInt8] = Array("k8s:enc:aescbc:v1:key:0123".utf8)
private let shop = "namespaces/shop"
private let crd = "apiextensions.k8s.io/customresourcedefinitions/shop.example.com"

@Suite struct UndeleteTests {
    private typealias Write = (KeyLog.Change.Kind, String, [UInt8])

    private func key(_ path: String) throws -> RegistryKey {
        try #require(RegistryKey(path: "/registry/" + path))
    }

    /// The writes have revisions from 1, and are `step` seconds apart.
    private func search(_ target: String, step: Int64 = 1, _ writes: [Write]) throws
        -> DeletionSearch
    {
        var result = DeletionSearch(for: try key(target))
        for (index, write) in writes.enumerated() {
            let revision = Int64(index + 1)
            let position = DeletionSearch.Position(
                timeline: "t",
                revision: revision,
                seconds: revision * step
            )
            result.add(write.0, of: try key(write.1), value: write.2, at: position)
        }
        return result
    }

    private func gone(_ path: String) throws -> UndeletePlan.Difference {
        UndeletePlan.Difference(try key(path), past: live, present: nil)
    }

    @Test(arguments: [
        ["ns", "shop", shop], ["crd", "shop.example.com", crd],
        ["Service", "a/b", "services/specs/a/b"], ["endpoints", "a/b", "services/endpoints/a/b"],
        ["ingress", "a/b", "ingress/a/b"], ["node", "a", "minions/a"],
        ["networkpolicy", "a/b", "networkpolicies/a/b"], ["deploy.apps", "a/b", "deployments/a/b"],
        ["services.knative.dev", "a/b", "knative.dev/services/a/b"],
    ])
    func `a Kubernetes kind and name map to the object's etcd key`(words: [String]) throws {
        let parsed = try key(words[2])
        #expect(RegistryKey(kind: words[0], name: words[1]) == parsed)
        #expect(parsed.path == "/registry/" + words[2])
    }

    @Test(arguments: ["", "shop/", "/a", "a/b/c"])
    func `a malformed resource name selects nothing to undelete`(name: String) {
        #expect(RegistryKey(kind: "secret", name: name) == nil)
    }

    @Test(arguments: [false, true])
    func `undelete treats a namespace's deletion as starting when it was marked as terminating`(
        isEncrypted: Bool
    ) throws {
        let (before, after) = isEncrypted ? (encrypted, encrypted) : (live, marked)
        let writes: [Write] = [
            (.update, shop, before), (.create, "pods/shop/a", before), (.delete, "pods/shop/b", []),
            (.update, shop, before), (.update, shop, after), (.delete, "pods/shop/a", []),
            (.update, shop, after), (.delete, shop, []),
        ]
        let found = try search(shop, step: 100, writes)
        #expect(found.start?.revision == 5)
    }

    @Test
    func `undelete finds an object's latest deletion, even if it is unfinished or was reverted`()
        throws
    {
        let json = Array(#"{"metadata":{"deletionTimestamp":"2026-11-22T10:15:00Z"}}"#.utf8)
        var writes: [Write] = [
            (.delete, crd, []), (.create, crd, live), (.update, crd, json), (.update, crd, json),
        ]
        let stuck = try search(crd, writes)
        #expect(stuck.start?.revision == 3 && !stuck.hasReturned)
        writes.append((.update, crd, live))
        let undone = try search(crd, writes)
        #expect(undone.start?.revision == 3 && undone.hasReturned)
    }

    @Test
    func `undeleting a namespace with no deletionTimestamp includes objects deleted just before`()
        throws
    {
        let writes: [Write] = [(.delete, "pods/shop/a", []), (.delete, shop, [])]
        let (near, far) = (try search(shop, writes), try search(shop, step: 100, writes))
        #expect(near.start?.revision == 1)
        #expect(far.start?.revision == 2)
    }

    @Test func `an encrypted Secret is undeleted with its last value`() throws {
        let secret = "secrets/shop/a"
        let found = try search(secret, [(.update, secret, encrypted), (.delete, secret, [])])
        #expect(found.start?.revision == 2)
    }

    @Test(arguments: [
        [shop, "services/specs/shop/a", "example.org/things/shop/a"],
        [crd, "example.com/shop/billing/a", "example.com/shop/a"], ["namespaces/specs"],
    ])
    func `undeleting a namespace or CRD selects only its own objects`(expected: [String]) throws {
        let paths: [String] = [
            expected[0], "services/specs/shop/a", "example.org/things/shop/a", "pods/shop2/shop",
            "example.com/shop/billing/a", "example.com/shop/a", "clusterroles/shop",
        ]
        let plan = UndeletePlan(for: try key(expected[0]), try paths.map { try gone($0) })
        let keys: [RegistryKey] = try expected.map { try key($0) }
        #expect(plan.written == keys)
    }

    @Test func `undelete overwrites an existing object only if it is still being deleted`() throws {
        var differences: [UndeletePlan.Difference] = try [
            .init(key("secrets/shop/held"), past: encrypted, present: encrypted),
            .init(key("pods/shop/new"), past: live, present: marked, isRecreated: true),
            .init(key("pods/shop/edited"), past: live, present: live),
            .init(key("events/shop/a"), past: live, present: nil, isLeased: true),
        ]
        let target = try key(shop)
        #expect(UndeletePlan(for: target, differences).written.isEmpty)
        differences.append(.init(target, past: live, present: marked))
        let names: [String] = UndeletePlan(for: target, differences).written.map { $0.name }
        #expect(names == ["held", "shop"])
    }

    @Test func `an object is not undeleted into a deleted namespace`() throws {
        let plan = try UndeletePlan(for: key("pods/shop/a"), [gone(shop), gone("pods/shop/a")])
        #expect(plan.written.isEmpty)
        #expect(plan.warnings.first?.hasPrefix("namespaces shop is deleted too") == true)
    }

    @Test(arguments: [false, true])
    func `undelete never writes a PersistentVolume, and reports a deleted one`(isDeleted: Bool)
        throws
    {
        let reference: [UInt8] = field(2, Array("shop".utf8)) + field(3, Array("data".utf8))
        let value = stored(field(1, []) + field(2, field(4, reference)))
        let differences: [UndeletePlan.Difference] = try [
            gone("persistentvolumeclaims/shop/data"),
            .init(key("persistentvolumes/pv1"), past: value, present: isDeleted ? nil : value),
        ]
        let plan = UndeletePlan(for: try key(shop), differences)
        let isReported = plan.warnings.contains { $0.hasPrefix("volume pv1 of claim shop/data") }
        #expect(plan.written.count == 1)
        #expect(isReported == isDeleted)
    }
}
