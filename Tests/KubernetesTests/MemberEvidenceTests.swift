import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Testing

@Suite struct MemberEvidenceTests {
    private let claim: Object = ["spec": ["volumeName": "pv"], "status": ["phase": "Bound"]]
    private let createdAt = Timestamp(seconds: 1000)

    private func launched(pod: Object? = nil, claim: Object? = nil) -> MemberEvidence {
        var evidence = MemberEvidence()
        (evidence.name, evidence.id) = ("db-0", "a1")
        evidence.isLaunched = true
        evidence.pod = pod.map { PodView($0) }
        evidence.claim = claim.map { ClaimView($0) }
        return evidence
    }

    private func node(ready: Bool) -> Object {
        let condition: Object = ["type": "Ready", "status": .string(ready ? "True" : "Unknown")]
        return ["metadata": ["name": "node1"], "status": ["conditions": [condition]]]
    }

    private func pod(_ containerState: Object) -> Object {
        var pod: Object = ["spec": ["nodeName": "node1"]]
        pod["metadata", "creationTimestamp"] = .string(createdAt.description)
        pod["status", "containerStatuses"] = [["name": "member", "state": containerState]]
        return pod
    }

    private func report(_ state: DirectoryState, processID: Int32?) -> AgentReport {
        let cursor = AgentReport.Cursor(agent: "a", exits: 0)
        var report = AgentReport(
            cursor: cursor,
            volume: VolumeObservation(state: state),
            certificates: .init(directory: "/pki", digest: nil)
        )
        report.processID = processID
        return report
    }

    private func directory(_ evidence: MemberEvidence, after seconds: Int64 = 0) -> DirectoryState {
        evidence.volume(at: Timestamp(seconds: createdAt.seconds + seconds)).state
    }

    private func absence(_ evidence: MemberEvidence, after seconds: Int64 = 0) -> UnavailableReason?
    {
        guard case .unreachable(let found) = directory(evidence, after: seconds) else { return nil }
        return found
    }

    private func process(_ evidence: MemberEvidence) -> ProcessState {
        evidence.process(at: .zero).state
    }

    @Test func `a user who declares a member lost gives up its retained volume`() {
        var evidence = launched()
        evidence.whereabouts = .absent("PersistentVolume pv")
        evidence.lastNode = NodeView(node(ready: true))
        #expect(evidence.volume(at: createdAt).whereabouts == .absent("PersistentVolume pv"))
        evidence.isDeclaredLost = true
        #expect(evidence.volume(at: createdAt).whereabouts == .destroyed)
    }

    @Test func `a member on a dead node is unreachable until a user declares it lost`() throws {
        var evidence = launched(pod: pod(["running": [:]]), claim: claim)
        evidence.node = NodeView(node(ready: false))
        let found = try #require(absence(evidence))
        #expect(found.remedy == Remedy.declareLost("db-0", id: "a1"))
        #expect(!found.isTransient)
        #expect(process(evidence) == .unreachable)
        evidence.isDeclaredLost = true
        #expect(directory(evidence) == .gone)
        #expect(process(evidence) == ProcessState.none)
    }

    @Test func `a deleted PVC counts as lost data only once its member cannot still be running`() {
        var evidence = launched()
        #expect(absence(evidence) != nil)
        evidence.lastNode = NodeView(node(ready: false))
        #expect(absence(evidence)?.cause == .unconfirmed)
        evidence.lastNode = NodeView(node(ready: true))
        #expect(directory(evidence) == .gone)
        evidence.pod = PodView(pod(["running": [:]]))
        #expect(absence(evidence) != nil)
        var shutDown = node(ready: false)
        shutDown["spec", "taints"] = [["key": "node.kubernetes.io/out-of-service"]]
        evidence.lastNode = NodeView(shutDown)
        #expect(directory(evidence) == .gone)
        evidence.readError = "timeout"
        #expect(absence(evidence) != nil)
    }

    @Test func `a member without a Pod counts as stopped after a minute on a Ready node`() {
        var evidence = launched()
        evidence.lastNode = NodeView(node(ready: true))
        evidence.fencedFor = .seconds(59)
        #expect(process(evidence) == .unreachable)
        evidence.fencedFor = .seconds(60)
        #expect(process(evidence) == ProcessState.none)
    }

    @Test func `a running member with a terminating PVC counts as having lost its data`() {
        var terminating = claim
        terminating["metadata", "deletionTimestamp"] = .string(createdAt.description)
        var evidence = launched(pod: pod(["running": [:]]), claim: terminating)
        evidence.report = report(.intact, processID: 7)
        #expect(directory(evidence) == .gone)
        evidence.report = report(.intact, processID: nil)
        #expect(directory(evidence) == .intact)
    }

    @Test func `a removed member whose PVC is labeled as trash counts as stopped and without data`()
    {
        var trashed = claim
        trashed["metadata", "labels", "etcd-operator.dev/trash"] = "true"
        var evidence = launched(claim: trashed)
        evidence.hasLeft = true
        #expect(directory(evidence) == .gone && process(evidence) == ProcessState.none)
    }

    @Test
    func `a member without a Pod is reported as having a PVC that is labeled for deletion`() throws
    {
        var trashed = claim
        trashed["metadata", "labels", "etcd-operator.dev/trash"] = "true"
        let found = try #require(absence(launched(claim: trashed)))
        #expect(found.message.contains("etcd-operator.dev/trash"))
        #expect(!found.isTransient)
    }

    @Test
    func `a member whose volume turns blank while its process runs counts as having lost data`() {
        let blank = DirectoryState.unreachable(
            UnavailableReason("its volume is blank", isTransient: false)
        )
        var evidence = launched(pod: pod(["running": [:]]), claim: claim)
        evidence.report = report(blank, processID: nil)
        #expect(absence(evidence) != nil)
        evidence.report = report(blank, processID: 7)
        #expect(directory(evidence) == .gone)
    }

    @Test func `ContainerCreating counts as transient, and ErrImagePull does not`() {
        let starting = launched(
            pod: pod(["waiting": ["reason": "ContainerCreating"]]),
            claim: claim
        )
        #expect(absence(starting)?.isTransient == true)
        let failing = launched(pod: pod(["waiting": ["reason": "ErrImagePull"]]), claim: claim)
        let expected = UnavailableReason(
            "its container cannot start: ErrImagePull",
            isTransient: false,
            cause: .podCannotRun
        )
        #expect(absence(failing) == expected)
    }

    @Test func `a Pod's startup grace period begins when it is scheduled, not when it is created`()
        throws
    {
        var late = pod(["waiting": ["reason": "ContainerCreating"]])
        let scheduled = Timestamp(seconds: createdAt.seconds + 280).description
        late["status", "conditions"] = [
            ["type": "PodScheduled", "lastTransitionTime": .string(scheduled)]
        ]
        let found = try #require(absence(launched(pod: late, claim: claim), after: 320))
        #expect(found.isTransient && found.awaits == .volume)
    }

    @Test func `the stale message of a container that died with its node is not reported`() throws {
        let exit: Object = ["exitCode": 255, "reason": "Unknown", "message": "an old line"]
        let found = try #require(absence(launched(pod: pod(["terminated": exit]), claim: claim)))
        #expect(found.message.contains("its volume is gone") && !found.message.contains("old line"))
    }

    @Test(arguments: ["waiting", "running"])
    func `an OOM kill names the memory limit, also after the container restarts`(state: String) {
        var status: Object = ["name": "member", "state": .map([state: [:]])]
        status["lastState", "terminated"] = ["reason": "OOMKilled", "exitCode": 137]
        var killed = pod(.null)
        killed["status", "containerStatuses"] = [["name": "sidecar"], status]
        let found = absence(launched(pod: killed, claim: claim))
        #expect(found?.cause == .outOfMemory)
        #expect(found?.message.contains("memory limit") == true)
    }

    @Test
    func `an unreachable member's message says whether its last node is unknown or not ready`() {
        var evidence = launched()
        #expect(absence(evidence)?.message.contains("its last node is unknown") == true)
        evidence.lastNode = NodeView(node(ready: false))
        #expect(absence(evidence)?.message.contains("its last node is not ready") == true)
    }

    @Test func `an unreachable member's message says that its last node was deleted`() {
        var evidence = launched()
        evidence.deletedNode = "node1"
        #expect(absence(evidence)?.message.contains("its last node node1 was deleted") == true)
    }

    private func unschedulable(_ cause: String) -> Object {
        var pending = pod(.null)
        pending["spec", "nodeName"] = .null
        pending["status", "conditions"] = [["type": "PodScheduled", "message": .string(cause)]]
        return pending
    }

    @Test(arguments: ["", ". preemption: not helpful.", ". no new claims to deallocate, and so on"])
    func `an unschedulable Pod's scheduler message is shortened, and no advice is based on it`(
        rest: String
    ) throws {
        let cause = "anti-affinity, volume node affinity conflict"
        let evidence = launched(pod: unschedulable(cause + rest), claim: claim)
        #expect(absence(evidence, after: 5)?.isTransient == true)
        let late = try #require(absence(evidence, after: 20))
        #expect(late.message == "its Pod cannot be scheduled: \(cause)")
        #expect(!late.isTransient && late.isTiedToVolume == nil && late.remedy == nil)
    }

    @Test
    func `the operator advises removing a voter only if a Pod stays unschedulable for a while`() {
        let fit = NodeFit(pod: unschedulable("no"), nodes: [])
        var evidence = launched(pod: fit.pod, claim: claim)
        evidence.obstacle = fit.obstacle()
        evidence.obstacle?.remedy = .makeRoom("db-1")
        #expect(absence(evidence, after: 60)?.remedy == Remedy.addCapacity)
        evidence.obstacleFor = .seconds(15)
        #expect(absence(evidence, after: 60)?.remedy == Remedy.makeRoom("db-1"))
    }

    @Test
    func `the operator advises declaring a member lost when its volume's node no longer exists`() {
        var fit = NodeFit(pod: unschedulable("no"), nodes: [node(ready: true)])
        fit.volumes = [Nodes.selector(Nodes.host, "In", ["gone"])]
        var evidence = launched(pod: fit.pod, claim: claim)
        evidence.obstacle = fit.obstacle()
        #expect(absence(evidence)?.remedy == Remedy.declareLost("db-0", id: "a1"))
        #expect(absence(evidence)?.isTiedToVolume == true)
        evidence.isLaunched = false
        #expect(absence(evidence)?.remedy == Remedy.addCapacity)
    }

    @Test func `a member without a Pod counts as stopped when the cluster is scaled to zero`() {
        var evidence = launched(claim: claim)
        #expect(process(evidence) == .unreachable)
        evidence.isHibernating = true
        #expect(process(evidence) == ProcessState.none)
        #expect(absence(evidence)?.isTransient == true)
    }

    @Test func `a cordon or an autoscaler's taint marks the node as draining`() {
        var evidence = launched(claim: claim)
        evidence.report = report(.intact, processID: 7)
        let taint: Object = ["key": "ToBeDeletedByClusterAutoscaler"]
        let specs: [Object] = [[:], ["unschedulable": true], ["taints": [taint]]]
        var found: [String] = []
        for spec in specs {
            evidence.node = NodeView(["metadata": ["name": "node1"], "spec": spec])
            found.append(evidence.process(at: .zero).drainingNode ?? "none")
        }
        #expect(found == ["none", "node1", "node1"])
    }
}
