import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller

/// The state that the runtime keeps about one member between observations.
struct MemberEntry: Sendable {
    var evidence = MemberEvidence()
    private(set) var process = ProcessObservation(state: .unreachable)
    private(set) var volume = VolumeObservation(
        state: .unreachable(UnavailableReason("it has no Pod yet", isTransient: true))
    )
    /// Why its Pod or PVC could not be created or deleted.
    var upkeepFailure: String?
    var rejection: Rejection?
    /// The connection to the agent, and the Pod's UID and address that it was made for.
    var agent: (any AgentConnection)?
    var agentKey = ""
    /// From the agent's last response.
    private(set) var cursor: AgentReport.Cursor?
    /// Not yet taken by the observer.
    var exits: [MemberExit] = []
    var slowSyncs = 0
    /// The copy of the record that its volume is known to have.
    var copy: ClusterRecord?
    var drain = ServiceDrain()
    private var silentSince: Duration?
    private var fencedSince: Duration?
    private var obstacleSince = Duration.zero
    private var slowSyncTotal = 0

    /// Why the agent cannot be reached.
    var absence: UnavailableReason {
        if case .unreachable(let absence) = volume.state { return absence }
        return UnavailableReason("its volume is lost", isTransient: false)
    }

    mutating func update(_ found: MemberEvidence, at now: Duration, wall: Timestamp) {
        noteMemoryKill(in: found.pod, at: now)
        if let report = found.report, report.processID == nil { drain = ServiceDrain() }
        if found.obstacle != evidence.obstacle { obstacleSince = now }
        evidence = found
        evidence.obstacleFor = now - obstacleSince
        let isSilent = found.report == nil && found.pod?.container.isRunning == true
        silentSince = isSilent ? (silentSince ?? now) : nil
        evidence.silentFor = now - (silentSince ?? now)
        fencedSince = found.isFenced ? (fencedSince ?? now) : nil
        evidence.fencedFor = now - (fencedSince ?? now)
        process = evidence.process(at: now)
        volume = evidence.volume(at: wall)
        guard let report = found.report else { return }
        // Skip the first report's exits, which are from runs that this operator did not see.
        // Mistaking one for a failed first start could restart a member that has voted with an
        // empty volume.
        if let cursor {
            exits += report.memberExits(at: now)
            let before = cursor.agent == report.cursor.agent ? slowSyncTotal : 0
            slowSyncs += max(0, report.slowSyncs - before)
        }
        cursor = report.cursor
        slowSyncTotal = report.slowSyncs
    }

    /// On cgroup v2 the kernel kills the agent with its member, so only the kubelet reports it.
    private mutating func noteMemoryKill(in pod: PodView?, at now: Duration) {
        guard let pod, let known = evidence.pod, known.uid == pod.uid,
            let exit = pod.container.lastExit, exit.isOutOfMemory,
            exit.time != known.container.lastExit?.time
        else { return }
        let cause = ExitCause.outOfMemory("killed at its container's memory limit")
        exits.append(MemberExit(cause: cause, at: now, ranFor: .zero, witnessed: false))
    }
}
