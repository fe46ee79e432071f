import Agent
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import KubernetesRuntime
import Testing

@Suite struct EtcdEngineTests {
    private let engine = ClusterSpec.Engine.etcd(version: "3.6", binary: "", image: "etcd:1")

    private func newRecord() -> ClusterRecord {
        let slots: [ClusterRecord.Slot] = (0..<2).map {
            ClusterRecord.Slot(member: "db-\($0)", domain: "db-peers.default.svc")
        }
        let cluster = EtcdCluster(metadata: Metadata(name: "db"))
        return ClusterRecord(cluster: cluster, uid: "u1", token: "t", slots: slots, source: "test")
    }

    private func template(_ record: ClusterRecord, image: String = "a") -> PodTemplate {
        PodTemplate(of: record.members[1], in: record, defaultImage: image)
    }

    @Test func `a member's configuration pins both the operator and the etcd image`() {
        var record = newRecord()
        record.applied.spec.engine = engine
        let planned = template(record)
        let program = ImageStore(image: "a").path(of: engine)
        record.members[1].launch = MemberLaunchConfig(program: program, sha256: "", arguments: [])
        #expect(template(record, image: "b") == planned)
        record.members[1].next = MemberLaunchConfig(
            program: "a etcd:2 3.6",
            sha256: "",
            arguments: []
        )
        #expect(template(record).fingerprint != planned.fingerprint)

        let objects = ClusterObjects(record, owner: ["name": "db"])
        let spec = objects.pod(of: "db-1", template: planned, pullPolicy: nil)["spec"]
        let images: [String] = spec["initContainers"].items.compactMap { $0["image"].stringValue }
        #expect(images == ["a", "etcd:1", "a"])
        #expect(spec["containers"].items[0]["args"].items.last?.stringValue == "3.6")
    }

    @Test
    func `a member added during a rollout gets the new images, unless the rollout has halted`() {
        var record = newRecord()
        let embedded = ["--compatibility=3.5"]
        record.members[0].launch = MemberLaunchConfig(program: "a", sha256: "", arguments: embedded)
        var target = record.applied
        target.spec.engine = engine
        let program = ImageStore(image: "b").path(of: engine)
        record.rollout = Rollout(target: target, goal: target, program: program, sha256: "")
        #expect(template(record).images == MemberImages(agent: "b", engine: engine))
        record.rollout?.halted = "no such image"
        #expect(template(record).images.program == "a")
    }

    @Test func `an etcd binary with the wrong version is refused`() async throws {
        let store = ImageStore(image: "a")
        let path = store.path(of: engine)
        try await EtcdBinary(path: path, version: "3.6").check(with: store)
        await #expect(throws: OperatorError.self) {
            try await EtcdBinary(path: path, version: "3.5").check(with: store)
        }
    }

    private func absence(initStatus: Object) -> UnavailableReason? {
        var pod: Object = ["spec": ["nodeName": "node1"]]
        pod["status", "initContainerStatuses"] = [initStatus]
        var evidence = MemberEvidence()
        evidence.pod = PodView(pod)
        let state = evidence.volume(at: Timestamp(seconds: 0)).state
        guard case .unreachable(let found) = state else { return nil }
        return found
    }

    @Test func `a failed init container is reported, even while it is retried`() {
        var status: Object = ["name": "x"]
        status["state", "waiting", "reason"] = "PodInitializing"
        #expect(absence(initStatus: status)?.isTransient == true)
        status["state", "waiting", "reason"] = "ErrImagePull"
        #expect(absence(initStatus: status)?.blamesConfiguration == true)
        status["state"] = ["running": [:]]
        status["lastState", "terminated"] = ["exitCode": 1, "message": "wrong\nversion\n"]
        let message = absence(initStatus: status)?.message
        #expect(message == "its init container x failed: “wrong version”")
    }
}
