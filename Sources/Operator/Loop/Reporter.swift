import ClusterAPI
import Logging
import Planning

/// Tells what a worker finds and does: events, the journal, the status.
///
/// A word that cannot be written keeps nobody from healing. The first such failure of a pass is
/// kept as its trouble, and told like a failed step.
struct Reporter {
    private let directory: ClusterDirectory
    private let progress: AsyncStream<Progress>.Continuation
    private let clocks: Clocks
    private let logger: Logger
    private var events: EventLog
    private let writer: StatusWriter
    private var notes: [Note] = []
    private var isOverQuota = false
    private(set) var trouble: OperatorError?
    /// What was written down last of the backups that files ask for.
    private var requests: [EtcdBackup]?
    /// How steps failed that have not been done since: that they fail again has no line of its own.
    private var failures: [String: String] = [:]
    /// What is being changed, and has no line in the journal yet.
    private var underWay: [JournalEntry] = []

    init(
        directory: ClusterDirectory,
        progress: AsyncStream<Progress>.Continuation,
        writer: StatusWriter,
        clocks: Clocks,
        logger: Logger
    ) {
        self.directory = directory
        self.progress = progress
        self.clocks = clocks
        self.logger = logger
        events = EventLog(directory: directory, progress: progress, clocks: clocks)
        self.writer = writer
    }

    private var name: ClusterName { directory.name }

    /// A new pass begins.
    mutating func begin() {
        trouble = nil
    }

    mutating func note(_ error: OperatorError) {
        trouble = trouble ?? error
    }

    /// Every change has its line, and so has every way in which it fails.
    mutating func journal(
        _ step: Step,
        _ reason: String,
        _ change: StepChange = StepChange(),
        result: String
    ) {
        let entry = JournalEntry(
            time: clocks.wallNow(),
            step: step,
            reason: reason,
            before: change.before,
            after: change.after,
            result: result
        )
        if result == "done" || result == "begun" {
            failures[entry.step] = nil
        } else if failures.updateValue(result, forKey: entry.step) == result {
            return
        }
        do throws(OperatorError) {
            try directory.append(entry)
        } catch {
            note(error)
        }
    }

    /// A change begins. If the operator dies before its line is written, the next one writes that.
    mutating func begin(_ step: Step, _ reason: String) {
        underWay.append(
            JournalEntry(
                time: clocks.wallNow(),
                step: step,
                reason: reason,
                before: nil,
                after: nil,
                result: "begun, but the operator exited before recording the outcome"
            )
        )
        directory.keep(underWay: underWay)
    }

    /// Its line is written, or there is none to write.
    mutating func end(_ step: Step) {
        let name = "\(step)"
        guard underWay.contains(where: { $0.step == name }) else { return }
        underWay.removeAll { $0.step == name }
        directory.keep(underWay: underWay)
    }

    /// Writes the lines that the operator before this one has died with.
    mutating func takeOver() {
        let changes = directory.changesUnderWay()
        guard !changes.isEmpty else { return }
        do throws(OperatorError) {
            let told = try directory.journal()
            for change in changes
            where !told.contains(where: { $0.step == change.step && $0.time >= change.time }) {
                try directory.append(change)
            }
            directory.keep(underWay: [])
        } catch {
            note(error)
        }
    }

    mutating func tell(_ kind: Event.Kind, _ reason: String, _ message: String) {
        do throws(OperatorError) {
            try events.record(kind, reason, message)
        } catch {
            note(error)
        }
    }

    /// The machine's clock was set. Schedules go by it, and so do the times in every file.
    mutating func tellClock(_ step: Duration) {
        let way = step < .zero ? "back" : "forward"
        let seconds = abs(step.components.seconds)
        tell(.warning, "ClockJumped", "the system clock jumped \(way) by \(seconds)s")
    }

    /// How members ended, and what is newly wrong: an event once, and not twice for one exit.
    mutating func tell(_ plan: Plan, _ exits: [ClusterObserver.Exit]) {
        for exit in exits {
            if exit.isExpected, case .refused = exit.cause {
                // A member that learns of its removal exits before the operator can stop it.
                tell(.normal, "MemberStopped", "\(exit.member) exited after its removal")
                continue
            }
            tell(
                exit.isExpected ? .normal : .warning,
                exit.cause.reason,
                "\(exit.member) \(exit.cause)"
            )
        }
        let told = exits.map { "\($0.member) \($0.cause)" }
        let new = plan.notes.filter { note in !notes.contains { $0.isAbout(note) } }
        let isScaled = notes.contains { $0.reason == "Scaling" } && plan.phase == .running
        notes = plan.notes
        for note in new where !told.contains(note.message) {
            tell(note.weight == .underway ? .normal : .warning, note.reason, note.message)
        }
        if isScaled, !notes.contains(where: { $0.weight == .underway }) {
            tell(.normal, "Scaled", "the number of voters matches spec.replicas")
        }
    }

    /// Warns once for each NOSPACE alarm, even if the operator clears it within seconds.
    mutating func tellQuotaAlarm(_ seen: Observation) {
        guard let alarm = seen.quotaAlarm else {
            // Without a member list no member responded, and the alarm may still be raised.
            if seen.memberList != nil { isOverQuota = false }
            return
        }
        if !isOverQuota { tell(.warning, alarm.reason, alarm.message) }
        isOverQuota = true
    }

    /// The last event of a cluster whose files have just been moved away.
    func tellEnd(_ place: String) {
        let event = Event(
            time: clocks.wallNow(),
            cluster: name,
            type: .normal,
            reason: "Discarded",
            message: "moved the cluster's files to \(place)"
        )
        progress.yield(.event(event))
    }

    mutating func tellFailure(_ error: OperatorError) {
        let text: Logger.MetadataValue = "\(error)"
        logger.warning("step failed", metadata: ["cluster": "\(name)", "error": text])
        do throws(OperatorError) {
            try events.record(.warning, "StepFailed", error.description)
        } catch {
            // The disk that refused the step refuses the event too; the log has both.
            logger.error(
                "cannot record an event",
                metadata: ["cluster": "\(name)", "error": "\(error)"]
            )
        }
    }

    mutating func update(_ seen: Observation, _ plan: Plan, _ failure: String?) {
        var previous = writer.last
        if case .absent = seen.record {
            // Somebody may have moved the file away, so that the cluster can be made anew.
            previous = try? directory.status()
        }
        let new = Planning.status(of: seen, plan: plan, failure: failure, previous: previous)
        let outcome = writer.write(new)
        if let error = outcome.failure {
            logger.error(
                "cannot write the status",
                metadata: ["cluster": "\(name)", "error": "\(error)"]
            )
        }
        guard outcome.isNew else { return }
        do throws(OperatorError) {
            try tellService(previous, new)
            for member in new.members {
                let old = previous?.members.first { $0.name == member.name }
                if old?.health != member.health { try tellHealth(of: member) }
            }
        } catch {
            logger.error(
                "cannot record an event",
                metadata: ["cluster": "\(name)", "error": "\(error)"]
            )
        }
    }

    /// What became of the backups that files ask for.
    mutating func update(_ requests: [EtcdBackup], _ seen: Observation) {
        let found = requests.map { request in
            var request = request
            request.status = seen.backupRequestStatus(request.metadata.name)
            return request
        }
        // Of a cluster that never was nothing must be found on the disk (safety rule 11).
        guard case .read = seen.record, found != self.requests else { return }
        do throws(OperatorError) {
            try directory.save(requests: found)
            self.requests = found
        } catch {
            note(error)
        }
    }

    /// Clients notice that nobody serves them, and that somebody does again. Where that is meant it
    /// has another reason.
    private mutating func tellService(
        _ old: ClusterStatus?,
        _ new: ClusterStatus
    ) throws(OperatorError) {
        guard let before = old?.condition(.available), let after = new.condition(.available),
            before.status != after.status, old?.endpoints.isEmpty == false
        else { return }
        if after.reason == "NotServing", after.status == .false {
            try events.record(
                .warning,
                "NotServing",
                "the cluster is unavailable: \(after.message)"
            )
        } else if before.reason == "NotServing", after.status == .true {
            try events.record(
                .normal,
                "ServingAgain",
                "the cluster is available again: \(after.message)"
            )
        }
    }

    /// A member that began or ceased to serve.
    private mutating func tellHealth(of member: MemberStatus) throws(OperatorError) {
        switch member.health {
        case .healthy: try events.record(.normal, "MemberServing", "\(member.name) is healthy")
        case .unhealthy:
            try events.record(
                .warning,
                "MemberUnhealthy",
                "\(member.name) is unhealthy: \(member.message)"
            )
        case .starting, .notServing, .stopped, .unknown: return
        }
    }
}

extension Step {
    /// One word for events; nil for a step that is none.
    var eventReason: String? {
        switch self {
        case .allocate: "Planned"
        case .adopt: "Adopting"
        case .adoptRecord: "RecordRebuilt"
        case .begin: "Bootstrapping"
        case .start: "MemberRestarted"
        case .withdrawLaunch: "StartWithdrawn"
        case .markBootstrapped: "Bootstrapped"
        case .stop: "MembersStopping"
        case .latch: "Latched"
        case .discard: "Discarded"
        case .retire: "MemberGivenUp"
        case .recall: "MemberKept"
        case .restart: "MemberStopping"
        case .moveLeader: "LeaderMoved"
        case .remove: "MemberRemoved"
        case .trash: "MemberDiscarded"
        case .purge: "TrashPurged"
        case .putAside: nil
        case .putBack: "DirectoryPutBack"
        case .enlist: "MemberPlanned"
        case .addLearner, .adoptLearner: "LearnerAdded"
        case .promote: "MemberPromoted"
        case .admit: nil
        case .compareHashes: nil
        case .compact: "Compacted"
        case .defragment: "Defragmented"
        case .disarm: "AlarmTakenBack"
        case .beginRollout: "RolloutBegun"
        case .relaunch: "MemberStopping"
        case .correctLaunch: "LaunchCorrected"
        case .accept: "MemberUpdated"
        case .rollBack: "RolledBack"
        case .haltRollout: "RolloutHalted"
        case .finishRollout: "RolledOut"
        case .beginRestore: "RestoreBegun"
        case .beginRecovery: "RecoveryBegun"
        case .cancelRecovery: "RecoveryCancelled"
        case .chooseSurvivor: "SurvivorChosen"
        case .salvage: "Salvaged"
        case .buildSeed: "SeedBuilt"
        case .retireOld: "Recovered"
        }
    }
}
