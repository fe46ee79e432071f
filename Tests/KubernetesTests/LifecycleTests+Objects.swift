import ClusterAPI
import ClusterModel
import Controller
import Foundation
import KubernetesAPI
import KubernetesRuntime
import Synchronization
import TestKit
import Testing

extension LifecycleTests {
    private var eventReasons: [String] {
        server.all(.events).compactMap { $0["reason"].stringValue }
    }

    /// A cluster whose members run, with the image of `makeRuntime`.
    func launchedRecord() -> ClusterRecord {
        var record = newRecord()
        record.activity = .serving
        for index in record.members.indices {
            record.members[index].launched = true
            record.members[index].launch = MemberLaunchConfig(
                program: "a",
                sha256: "",
                arguments: []
            )
        }
        return record
    }

    /// db-0's Pod, with a running container.
    private func runningPod(in record: ClusterRecord, isReady: Bool) -> PodView {
        let template = PodTemplate(of: record.members[0], in: record, defaultImage: "a")
        var pod = ClusterObjects(record, owner: [:]).pod(
            of: "db-0",
            template: template,
            pullPolicy: nil
        )
        pod["status", "containerStatuses"] = [["name": "member", "state": ["running": [:]]]]
        pod["status", "conditions"] = [["type": "Ready", "status": isReady ? "True" : "False"]]
        return PodView(pod)
    }

    @Test func `only one source file of the Kubernetes runtime deletes Pods and PVCs`() throws {
        let root = "\(repositoryRoot())/Sources/Kubernetes/KubernetesRuntime"
        var deleting: [String] = []
        for file in try FileManager.default.subpathsOfDirectory(atPath: root).sorted() {
            guard file.hasSuffix(".swift") else { continue }
            let text = try String(contentsOfFile: "\(root)/\(file)", encoding: .utf8)
            if text.contains(/api\s*\.delete\(|APIRequest\(\s*\.delete/) { deleting.append(file) }
            guard file != "Objects/ObjectApplier.swift" else { continue }
            #expect(!text.contains(/(create|delete)\(\s*\.(pods|claims)/), "\(file)")
        }
        // These delete an EndpointSlice, Secrets, a cluster's record, and its NetworkPolicy.
        let others = [
            "Adoption/ClientRoutes.swift", "DataDeletion.swift", "Objects/SharedObjects.swift",
            "Security/SecretCache.swift", "Users/UserSecrets.swift",
        ]
        #expect(deleting.filter { !others.contains($0) } == ["Objects/ObjectApplier.swift"])
    }

    @Test
    func `a ready voter's Pod may be deleted to restart the member, but not by a routine sync`()
        async
    {
        let view = runningPod(in: launchedRecord(), isReady: true)
        server.put(.pods, ["metadata": ["name": "db-0"]])
        let applier = ObjectApplier(context: makeContext(), records: makeRecords())
        let deletion = [ObjectAction(.deletePod(view), for: "db-0", because: "a test")]
        let refused = await applier.apply(deletion, for: .upkeep)
        #expect(refused.failures["db-0"]?.code == .refused)
        #expect(pod("db-0") != nil && eventReasons.isEmpty)
        let admitted = await applier.apply(deletion, for: .start(member: "db-0"))
        #expect(admitted.applied == deletion)
        #expect(pod("db-0") == nil && eventReasons == ["PodDeleted"])
    }

    @Test func `the action journal logs the creation and deletion of Pods and PVCs`() async throws {
        let records = makeRecords()
        let runtime = makeRuntime(records)
        var record = newRecord()
        await runtime.maintain(record)
        var unbound = claim(of: "db-2")
        unbound["status", "phase"] = "Pending"
        server.put(.claims, unbound)
        record.members.removeLast()
        await runtime.maintain(record)
        await runtime.maintain(record)
        let kinds: [String] = try await records.journal().suffix(4).compactMap { $0.kind }
        #expect(kinds == ["CreateClaim", "CreatePod", "DeletePod", "DeleteClaim"])
        #expect(server.all(.claims).map { $0.name } == ["db-0-u1", "db-1-u1"])
    }

    @Test func `a former member's PVC stays if it may have data`() async {
        server.put(.claims, claim(of: "db-7"))
        await makeRuntime(makeRecords()).maintain(launchedRecord())
        #expect(server.all(.claims).map { $0.name } == ["db-7-u1"])
    }

    @Test func `the leftover PVC of a member dropped from a cluster rebuild is labeled as trash`()
        async
    {
        for name in ["db-7", "db-8"] { server.put(.claims, claim(of: name)) }
        var record = launchedRecord()
        record.keepOneSeed(leaving: ["db-8"])
        await makeRuntime(makeRecords()).maintain(record)
        let trashed = server.all(.claims).filter { $0.labels["etcd-operator.dev/trash"] != nil }
        #expect(trashed.map { $0.name } == ["db-8-u1"])
    }

    @Test(arguments: [true, false], [true, false])
    func `a reconcile replaces an outdated Pod only if its member cannot be started`(
        isUnusable: Bool,
        isReady: Bool
    ) {
        var state = ObjectState(launchedRecord(), at: Timestamp(seconds: 0))
        let pod = runningPod(in: state.record, isReady: isReady)
        state.members["db-0"] = ObjectState.Member(pod: pod, claim: ClaimView(claim(of: "db-0")))
        state.members["db-0"]?.isUnusable = isUnusable
        #expect(planObjects(state, for: .upkeep).isEmpty)
        state.record.members[0].launch?.program = "b"
        let expected: [ObjectAction.Change] = isUnusable && !isReady ? [.deletePod(pod)] : []
        #expect(planObjects(state, for: .upkeep).map { $0.change } == expected)
    }

    @Test(arguments: [true, false], [true, false])
    func `a bound PVC is replaced only if it is empty, on NFS and of the wrong class`(
        isBlankNFS: Bool,
        hasStarted: Bool
    ) {
        var state = ObjectState(launchedRecord(), at: Timestamp(seconds: 0))
        if !hasStarted { state.record.activity = .planned }
        let volume = ClaimView(claim(of: "db-0"))
        let pod = runningPod(in: state.record, isReady: false)
        state.members["db-0"] = ObjectState.Member(pod: pod, claim: volume)
        state.members["db-0"]?.isBlankNFS = isBlankNFS
        func deletesClaim() -> Bool {
            planObjects(state, for: .upkeep).contains { $0.change == .deleteClaim(volume) }
        }
        #expect(!deletesClaim())
        state.record.accepted.spec.storage.storageClassName = "block"
        #expect(deletesClaim() == (isBlankNFS && !hasStarted))
    }

    @Test
    func `the backup work Pod is not recreated when a webhook prepends a volume and a sidecar`()
        async throws
    {
        let record = recordWithStore()
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        var admitted = try #require(pod("db-work"))
        for list in ["volumes", "containers"] {
            admitted["spec", list] = .list([["name": "injected"]] + admitted["spec", list].items)
        }
        server.put(.pods, admitted)
        await runtime.maintain(record)
        #expect(pod("db-work") == admitted)
    }

    @Test
    func `the operator backs off and reports it after deleting the backup work Pod three times`()
        async throws
    {
        let record = recordWithStore()
        let runtime = makeRuntime(makeRecords())
        for number in 1...4 {
            await runtime.maintain(record)
            var admitted = try #require(pod("db-work"))
            admitted["metadata", "uid"] = .string("pod-\(number)")
            admitted["metadata", "annotations"] = .null
            server.put(.pods, admitted)
            await runtime.maintain(record)
            #expect((pod("db-work") == nil) == (number < 4))
        }
        try await runtime.refresh()
        let absence = await WorkPodBackups(runtime).absence()
        #expect(absence?.message.contains("deleted 3 times in a row") == true)
    }

    @Test func `fsGroupChangePolicy is Always while runAsUser changes or is rolled back`() {
        func policy(_ record: ClusterRecord) -> String? {
            let template = PodTemplate(of: record.members[0], in: record, defaultImage: "a")
            let pod = ClusterObjects(record, owner: [:]).pod(
                of: "db-0",
                template: template,
                pullPolicy: nil
            )
            return pod["spec", "securityContext", "fsGroupChangePolicy"].stringValue
        }
        var record = launchedRecord()
        #expect(policy(record) == "OnRootMismatch")
        var edited = record.members[0].launch
        edited?.pod = ClusterSpec.Pod()
        edited?.pod?.securityContext = Object.map(["runAsUser": 1002]).tree
        record.members[0].next = edited
        #expect(policy(record) == "Always")
        record.members[0].takeNextLaunch()
        record.members[0].next = record.members[0].lastGood
        #expect(policy(record) == "Always")
    }

    @Test
    func `a user's anti-affinity selector for members is narrowed to exclude the backup work Pod`()
        async throws
    {
        var record = newRecord()
        let rule: Object = ["labelSelector": ["matchLabels": ["app": "db"]], "topologyKey": "host"]
        let required = "requiredDuringSchedulingIgnoredDuringExecution"
        let affinity: Object = ["podAntiAffinity": .map([required: [rule]])]
        record.applied.spec.pod.affinity = affinity.tree
        await makeRuntime(makeRecords()).maintain(record)
        let rules = try #require(pod("db-0"))["spec", "affinity", "podAntiAffinity", required]
        let selector = rules.items[0]["labelSelector"]
        let other: Object = [
            "key": "etcd-operator.dev/role", "operator": "NotIn", "values": ["work"],
        ]
        #expect(selector == ["matchLabels": ["app": "db"], "matchExpressions": [other]])
    }
}
