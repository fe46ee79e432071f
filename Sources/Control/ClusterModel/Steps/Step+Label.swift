import ClusterAPI

extension Step: CustomStringConvertible {
    typealias Label = (kind: String, event: Reason?, text: String)

    /// The stable name of the step's type, as stored in the journal. Programs match on it, so a
    /// released name never changes.
    package var kind: String { label.kind }
    /// The reason of the event that reports the step; nil if it has none.
    package var eventReason: Reason? { label.event }
    /// The step as `plan`, events and the journal show it. Programs read `kind` and `target`.
    package var description: String { label.text }

    private var label: Label {
        switch self {
        case .allocate(let count):
            (
                "AllocateCluster", .planned,
                "allocate names and ports for \(counted(count, "member"))"
            )
        case .adopt(let endpoint): ("AdoptCluster", .adopting, "adopt the cluster at \(endpoint)")
        case .setAdoptionStage(let stage):
            ("SetAdoptionStage", stage.eventReason, "move the adoption to stage \(stage.rawValue)")
        case .retirePod(let member):
            ("RetirePod", .adopting, "scale the StatefulSet down by Pod \(member)")
        case .rebuildRecord:
            (
                "RebuildRecord", .recordRebuilt,
                "rebuild the cluster record from the member directories"
            )
        case .begin: ("BeginBootstrap", .bootstrapping, "bootstrap the cluster")
        case .start(let member, .new):
            ("StartMember", .memberRestarted, "start \(member) as an initial member")
        case .start(let member, .existing): ("StartMember", .memberRestarted, "start \(member)")
        case .resetFailedStart(let member):
            ("ResetFailedStart", .startWithdrawn, "reset \(member) after its failed first start")
        case .renewPod(let member):
            ("RenewPod", .binaryReplaced, "give \(member) a Pod with the operator's image")
        case .markBootstrapped: ("CompleteBootstrap", .bootstrapped, "publish the endpoints")
        case .stop(let members):
            ("StopMembers", .membersStopping, "stop \(members.joined(separator: ", "))")
        case .setDesiredState(.up): ("SetDesiredState", .latched, "mark the cluster as up")
        case .setDesiredState(.down): ("SetDesiredState", .latched, "mark the cluster as down")
        case .setDesiredState(.deleted):
            ("SetDesiredState", .latched, "mark the cluster for deletion")
        case .setPlannedStop(let stop?)
        where stop.stage == .ended && stop.problem == nil && stop.startAsked == nil:
            ("SetPlannedStop", .lastWritesSaved, "record that every write is backed up")
        case .setPlannedStop(let stop): ("SetPlannedStop", nil, stop?.summary ?? "end the stop")
        case .readLastWrites: ("ReadLastWrites", nil, "read the stopped members' last writes")
        case .discard: ("TrashCluster", .discarded, "move the cluster's files to the trash")
        case .markForRemoval(let member, _):
            ("MarkForRemoval", .memberGivenUp, "mark \(member) for removal")
        case .cancelRemoval(let member):
            ("CancelRemoval", .memberKept, "cancel the removal of \(member)")
        case .restart(let member): ("RestartMember", .memberStopping, "restart \(member)")
        case .moveLeader(let member):
            ("MoveLeader", .leaderMoved, "transfer leadership to \(member)")
        case .remove(let id):
            ("RemoveMember", .memberRemoved, "remove member \(id) from the cluster")
        case .trash(let member):
            ("TrashMember", .memberDiscarded, "move \(member)'s files to the trash")
        case .purge(let data): ("PurgeTrash", .trashPurged, "delete \(data)")
        case .putAside(let member, let place):
            ("MoveDirectoryAside", nil, "move \(member)'s directory out of the path of \(place)")
        case .putBack(let member, _):
            (
                "MoveDirectoryBack", .directoryPutBack,
                "move \(member)'s directory back to its own path"
            )
        case .allocateMember:
            ("AllocateMember", .memberPlanned, "allocate a name and ports for a new member")
        case .addLearner(let member): ("AddLearner", .learnerAdded, "add \(member) as a learner")
        case .recordLearner(let member, let id):
            ("RecordLearner", .learnerAdded, "record \(member) as member \(id)")
        case .promote(let member): ("PromoteLearner", .memberPromoted, "promote \(member) to voter")
        case .recordVoter(let member): ("RecordVoter", nil, "record \(member) as a voter")
        case .compareHashes: ("CompareHashes", nil, "compare the members' data hashes")
        case .compact: ("Compact", .compacted, "compact the key history")
        case .compactHistory(let revision):
            ("CompactHistory", .compacted, "compact the key history before revision \(revision)")
        case .defragment(let member): ("Defragment", .defragmented, "defragment \(member)")
        case .enableAuthentication:
            (
                "EnableAuthentication", .authenticationEnabled,
                "set up the root users and enable authentication"
            )
        case .updateRootUsers: ("UpdateRootUsers", .usersUpdated, "update the root users")
        case .disableAuthentication:
            ("DisableAuthentication", .authenticationDisabled, "disable authentication")
        case .beginRollout(let target):
            (
                "BeginRollout", .rolloutBegun,
                "roll out generation \(target.metadata.shownGeneration)"
            )
        case .enableDowngrade(let version):
            ("EnableDowngrade", .downgradeEnabled, "enable the downgrade to etcd \(version)")
        case .cancelDowngrade: ("CancelDowngrade", .downgradeCanceled, "cancel the downgrade")
        case .update(let member):
            ("UpdateMember", .memberStopping, "restart \(member) with the new configuration")
        case .reconfigure(let member, _):
            ("ReconfigureMember", .launchCorrected, "reconfigure \(member) from the current spec")
        case .correctSettings(let member):
            ("CorrectSettings", .launchCorrected, "restart \(member) with the spec's settings")
        case .markUpdated(let member): ("MarkUpdated", .memberUpdated, "mark \(member) as updated")
        case .rollBack(let member, _):
            ("RollBackMember", .rolledBack, "roll back \(member) to its previous configuration")
        case .haltRollout: ("HaltRollout", .rolloutHalted, "halt the rollout")
        case .finishRollout: ("CompleteRollout", .rolledOut, "complete the rollout")
        case .disarm(let alarms):
            (
                "DisarmAlarms", .alarmTakenBack,
                "disarm " + alarms.map(\.label).joined(separator: ", ")
            )
        case .rebuild(let step): step.label
        case .external(let step): step.label
        }
    }

    /// The member that the step acts on: its name, or its ID for `remove`. Several names are
    /// separated by commas. Nil for a step on the cluster as a whole.
    package var target: String? {
        switch self {
        case .start(let member, _), .resetFailedStart(let member), .markForRemoval(let member, _),
            .cancelRemoval(let member), .restart(let member), .moveLeader(let member),
            .trash(let member), .putAside(let member, _), .putBack(let member, _),
            .addLearner(let member), .recordLearner(let member, _), .promote(let member),
            .recordVoter(let member), .defragment(let member), .update(let member),
            .reconfigure(let member, _), .markUpdated(let member), .rollBack(let member, _),
            .correctSettings(let member), .retirePod(let member), .renewPod(let member),
            .external(.defragment(let member)):
            member
        case .remove(let id): "\(id)"
        case .stop(let members): members.joined(separator: ",")
        case .rebuild(let step): step.target
        default: nil
        }
    }
}

extension Alarm {
    fileprivate var label: String { "alarm \(kind.rawValue) on member \(memberID)" }
}

extension Adoption.Stage {
    fileprivate var eventReason: Reason {
        self == .complete ? .adopted : self == .canceled ? .adoptionCanceled : .adopting
    }
}
