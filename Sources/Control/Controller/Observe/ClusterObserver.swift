import ClusterAPI
import ClusterModel

/// Reads the state of one cluster's volumes, processes and members. It writes nothing, and keeps
/// in memory what only a series of observations shows.
final class ClusterObserver {
    /// An exit that no earlier observation reported.
    struct Exit {
        let member: String
        let cause: ExitCause
        /// The member was asked to stop, or is being removed.
        let isExpected: Bool
    }

    struct Report {
        var seen: Observation
        var exits: [Exit] = []
        /// The members were not probed; `seen` has their previous responses.
        var reusedProbes = false
    }

    private let runtime: any Runtime
    private let placement: any Placement
    private let adoptionSource: (any AdoptionSource)?
    private let volumes: any VolumeReader
    private let replacedData: any ReplacedData
    private let members: any Members
    private let programs: any BinaryStore
    private let backups: (any BackupReader)?
    private let fleet: Fleet
    private let watchdog: Watchdog
    private let clocks: Clocks
    var history: ClusterHistory
    private var memberHistories: [String: MemberHistory] = [:]

    init(_ executor: Executor, backups: (any BackupReader)?, fleet: Fleet, watchdog: Watchdog) {
        runtime = executor.runtime
        placement = executor.placement
        adoptionSource = executor.placement.adoptionSource
        volumes = executor.volumes
        replacedData = executor.replacedData
        members = executor.members
        programs = executor.programs
        self.backups = backups
        self.fleet = fleet
        self.watchdog = watchdog
        clocks = executor.clocks
        history = ClusterHistory(clocks: executor.clocks)
    }

    subscript(member: String) -> MemberHistory {
        get { memberHistories[member] ?? MemberHistory() }
        set { memberHistories[member] = newValue }
    }

    /// - Parameters:
    ///   - base: Has the time, the spec and the record.
    ///   - lastStatus: Supplies the restart counts and releases that the previous operator knew.
    ///   - mayReuseProbes: After an exit, do not wait for the other members to respond: they may be
    ///     electing a leader.
    func observe(
        _ base: Observation,
        lastStatus: ClusterStatus?,
        mayReuseProbes: Bool
    ) async -> Report {
        var seen = base
        do throws(OperatorError) {
            try await runtime.refresh()
        } catch {
            seen.processesUnknown = error.description
        }
        guard case .read(let record) = seen.record else {
            let leftovers = await volumes.leftovers()
            seen.leftovers = leftovers.descriptions
            seen.leftoverRemedy = leftovers.remedy
            seen.rebuilt = leftovers.rebuilt
            return Report(seen: seen)
        }
        let space = await volumes.space(of: record)
        seen.space = space.own
        seen.disks = space.others
        seen.expiredTrash = await volumes.expiredTrash(of: record)
        seen.unsavedData = await replacedData.unsavedData()
        seen.backups = await backups?.observe(seen.spec.backup)
        seen.backupsAbsence = await backups?.absence()
        seen.prepared = await backups?.preparedRestore()
        seen.noteSeeds(absent: await volumes.seedAbsences(of: record), in: record)

        if let adoption = record.adoption, adoption.stage != .complete {
            seen.adoption = await adoptionSource?.observe(adoption)
        }

        if memberHistories.isEmpty {
            for member in lastStatus?.members ?? [] {
                self[member.name].restarts = member.restarts
                self[member.name].release = member.release
            }
        }
        let exits = await takeExits(record)
        for member in record.members {
            self[member.name].recordLaunch(member.next ?? member.launch)
            let observed = await observeMember(member, in: record)
            seen.members.append(observed)
        }
        if !record.isRebuilding {
            seen.strays = await runtime.strays(besides: record.members.map(\.name))
        }
        if needsWALEnds(seen) { await readWALEnds(&seen) }

        let reuses = mayReuseProbes && !exits.isEmpty && history.hasFreshProbes(at: base.now)
        if reuses {
            reuseProbes(&seen)
            await placement.observeAddresses(&seen, record)
        } else {
            if record.isExternal {
                await members.probeExternal(&seen, record, last: history.memberList)
            } else if isStoppingLastMember(seen, record) {
                assumeLostQuorum(&seen)
            } else {
                await members.probeCluster(&seen, record)
            }
            await placement.observeAddresses(&seen, record)
            seen.now.monotonic = clocks.monotonicNow()
            await updateHistories(&seen, record, began: base.now.monotonic)
        }
        history.fill(&seen)
        if !reuses, seen.runningStep == nil,
            seen.isExternalFull || ClusterView(record, seen).isHistoryCompactionDue
        {
            seen.oldestRevision = await findOldestRevision(seen, record)
        }
        seen.fleet = fleet.observe(seen, record)
        if restoreWithSnapshot(seen) != nil || record.activity.isStandby {
            seen.fetching = await backups?.fetchProgress()
        }
        return Report(seen: seen, exits: exits, reusedProbes: reuses)
    }

    /// Nil if the member does not respond; the next observation asks again.
    private func findOldestRevision(_ seen: Observation, _ record: ClusterRecord) async -> Int64? {
        guard let voter = seen.healthyVoters(record).first,
            let newest = seen.member(voter.name)?.probe.revision
        else { return nil }
        // A rebuild skips many revisions, which are no history.
        let known = max(history.oldestRevision, record.origin?.firstRevision ?? 1)
        // An external etcd has a history from before its timeline, and may have been restored.
        let first = record.isExternal ? 1 : min(known, newest)
        let found = try? await members.oldestRevision(
            in: first...max(first, newest),
            of: voter.clientURL
        )
        history.oldestRevision = found ?? first
        return found
    }

    private func takeExits(_ record: ClusterRecord) async -> [Exit] {
        var exits: [Exit] = []
        for member in record.members {
            let taken = await runtime.takeExits(of: member.name)
            for exit in taken {
                self[member.name].recordExit(exit)
                let isExpected = exit.cause == .stopped || member.departure != nil
                exits.append(Exit(member: member.name, cause: exit.cause, isExpected: isExpected))
            }
        }
        return exits
    }

    private func observeMember(
        _ member: ClusterRecord.Member,
        in record: ClusterRecord
    ) async -> MemberObservation {
        if member.adopted != nil {
            return MemberObservation(name: member.name, directory: .intact, process: .adopted)
        }
        let process = await runtime.observe(member.name)
        let volume = await volumes.observe(member, in: record, isRunning: process.state != .none)
        var observed = MemberObservation(
            name: member.name,
            directory: volume.state,
            process: volume.lockedBy.map(ProcessState.foreign) ?? process.state,
            probe: Probe(.exited)
        )
        observed.whereabouts = volume.whereabouts
        observed.diskFault = volume.diskFault
        observed.isOnNFS = volume.isOnNFS == true
        observed.isStopping = process.isStopping
        observed.killedAt = process.killedAt
        observed.drainingNode = process.drainingNode
        observed.receivesClients = process.receivesClients
        (observed.podFault, observed.claim) = (process.podFault, volume.claim)
        observed.isNameResolved = process.isNameResolved
        if case .running = process.state {
            observed.probe = Probe(.unknown)
            observed.lacksDatabase = volume.lacksDatabase
            observed.received = volume.received
            observed.incoming = volume.incoming
            observed.processedBytes = volume.processedBytes
        }
        observed.release = await release(of: member, process, in: record)
        observed.hasOldAgent = process.release?.isBelowFloor == true
        addUnmarkedDamage(to: &observed)
        return observed
    }

    private func release(
        of member: ClusterRecord.Member,
        _ process: ProcessObservation,
        in record: ClusterRecord
    ) async -> MemberRelease? {
        if record.isOnKubernetes {
            self[member.name].release = process.release ?? self[member.name].release
            return self[member.name].release
        }
        guard let launch = member.launch, launch.isEmbedded else { return nil }
        return await programs.release(of: .init(program: launch.program, sha256: launch.sha256))
    }

    private func addUnmarkedDamage(to member: inout MemberObservation) {
        guard let damage = self[member.name].unmarkedDamage else { return }
        member.unmarkedDamage = damage
        if member.directory == .intact { member.directory = .damaged(damage) }
    }

    private func readWALEnds(_ seen: inout Observation) async {
        // Reading every WAL can take longer than the watchdog allows.
        watchdog.disarm()
        for index in seen.members.indices {
            let member = seen.members[index]
            guard member.directory == .intact, member.process != .adopted else { continue }
            do throws(OperatorError) {
                seen.members[index].walEnd = try await volumes.walEnd(of: member.name)
            } catch {
                if error.code == .damaged {
                    self[member.name].unmarkedDamage = error.description
                    addUnmarkedDamage(to: &seen.members[index])
                } else {
                    seen.members[index].directory = .unknown(error.description)
                }
            }
        }
    }

    /// Whether a restore or a planned stop has told all members but one to stop. Probes would then
    /// wait for a quorum until they time out, which prolongs the outage.
    private func isStoppingLastMember(_ seen: Observation, _ record: ClusterRecord) -> Bool {
        let isRestore =
            record.activity.recovery?.restore != nil && record.activity.recovery?.phase == .stopping
        guard isRestore || record.isMeantToStop && record.plannedStop?.stage == .stopping,
            seen.members.count > 1, seen.members.contains(where: \.isRunning),
            !seen.members.contains(where: { $0.process == .unreachable })
        else { return false }
        return seen.members.count { $0.isRunning && !$0.isStopping } <= 1
    }

    /// Keeps the last known leader, because it must be stopped after its followers.
    private func assumeLostQuorum(_ seen: inout Observation) {
        for index in seen.members.indices where seen.members[index].isRunning {
            var probe = Probe(.noLeader, message: "the members are stopping")
            probe.leaderID = self[seen.members[index].name].lastProbe.leaderID
            seen.members[index].probe = probe
        }
    }

    /// Fills in the previous responses of the members that still run.
    private func reuseProbes(_ seen: inout Observation) {
        for index in seen.members.indices {
            let known = self[seen.members[index].name]
            if seen.members[index].isRunning { seen.members[index].probe = known.lastProbe }
            known.fill(&seen.members[index])
        }
        history.fillLastResponses(&seen)
    }

    /// - Parameter began: When the observation began, on the monotonic clock.
    private func updateHistories(
        _ seen: inout Observation,
        _ record: ClusterRecord,
        began: Duration
    ) async {
        let now = seen.now.monotonic
        let isUp = record.desired == .up && seen.spec.replicas > 0
        let hadGap = history.detectGap(until: now, isUp: isUp)
        for index in seen.members.indices {
            let name = seen.members[index].name
            let slowSyncs = await runtime.takeSlowSyncs(of: name)
            var known = self[name]
            known.recordSlowSyncs(slowSyncs, at: now)
            if hadGap { known.resetTimers(at: now) }
            known.update(seen.members[index], at: now)
            known.fill(&seen.members[index])
            self[name] = known
        }
        memberHistories = memberHistories.filter { record.member($0.key) != nil }
        history.update(seen, record, began: began)
    }
}
