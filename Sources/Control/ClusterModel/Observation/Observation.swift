package import ClusterAPI

/// The observed state of one cluster, read before anything is decided. It is the planner's only
/// input, so the same observation always gives the same plan.
package struct Observation: Hashable, Sendable {
    package var name: ClusterName
    /// The last accepted spec. It is kept when its file disappears or becomes invalid.
    @Shared package var spec: ClusterSpec
    package var generation: Int64 = 1
    package var record: RecordState = .absent
    /// One for each member of the record, ordered by ordinal.
    package var members: [MemberObservation] = []
    /// Traces of the cluster other than its record: directories, trash, processes.
    package var leftovers: [String] = []
    /// Set if those traces hold no data.
    package var leftoverRemedy: Remedy?
    /// Trash that the runtime has kept long enough, oldest first.
    package var expiredTrash: [DiskSpace.Trash] = []
    /// The data that a restore moved to the trash and has yet to back up.
    package var unsavedData: UnsavedData?
    /// Processes that use cluster data that belongs to no member, such as trash or a copy, with the
    /// paths.
    package var strays: [String] = []
    /// The record rebuilt from the copies in the members' directories, if it is lost and they
    /// agree.
    @Shared package var rebuilt: ClusterRecord?
    /// The member list as confirmed by a quorum; nil if none confirmed it.
    package var memberList: MemberList?
    /// The local list of a member without a leader; nil while a quorum confirms a list.
    package var leaderlessList: MemberList?
    /// The probes of the unmanaged voters that responded.
    package var unmanagedProbes: [EtcdMemberID: Probe] = [:]
    /// The URLs at which those unmanaged voters responded.
    package var unmanagedURLs: [EtcdMemberID: String] = [:]
    /// The active alarms, as listed by healthy members.
    package var alarms: [Alarm] = []
    /// When the newest CORRUPT alarm was first observed, on the monotonic clock.
    package var alarmedAt = Duration.zero
    /// The last two hash comparisons at most, oldest first.
    package var comparisons: [HashComparison] = []
    /// When hashes were last compared, the operator began to watch the cluster, or a member joined.
    package var comparedAt: Duration
    /// For how long hash comparisons have shown the same compact revision.
    package var uncompactedFor = Duration.zero
    /// The oldest revision that can be read. Known only while `isHistoryCompactionDue` or
    /// `isExternalFull`.
    package var oldestRevision: Int64?
    /// When the operator last tried to compact the history, on the monotonic clock.
    package var historyCompactedAt: Duration?
    /// What has been done about the current NOSPACE alarm.
    package var quotaRemediation = QuotaRemediation()
    package var defragmentDue: Set<String> = []
    /// When each listed member that is not in the record was first observed, on the monotonic
    /// clock.
    package var unmanagedSince: [EtcdMemberID: Duration] = [:]
    /// Since when only a recovery can restore the quorum, on the monotonic clock.
    package var quorumLostSince: Duration?
    /// Why no member could listen where `spec.network` says. Known only while some do not serve.
    package var destinationFault: String?
    /// Leadership losses in the last five minutes, oldest first.
    package var leaderLosses: [LeaderLoss] = []
    /// When the operator last transferred leadership, on the monotonic clock.
    package var leaderMovedAt: Duration?
    /// The state directory's volume; nil if its free space is unknown.
    package var space: DiskSpace?
    /// The other volumes that hold member data, or may come to.
    package var disks: [DiskSpace] = []
    /// Since when a quorum has served continuously, on the monotonic clock; nil while none does.
    package var quorumSince: Duration?
    package var fleet = FleetObservation()
    /// Nil if the spec has no backup store.
    @Shared package var backups: BackupObservation?
    /// Why no backup job can run now. Meanwhile `backups` is stale or empty, and proves nothing.
    package var backupsAbsence: UnavailableReason?
    /// The operator exits under `--stop-on-exit`. Unlike `down`, this is not recorded, so the next
    /// operator starts the members again.
    package var isOperatorExiting = false
    /// How long this operator has seen the record's `plannedStop` unchanged.
    package var stopStageAge = Duration.zero
    /// The names of the `EtcdBackup` resources declared for this cluster.
    package var backupRequests: [String] = []
    /// A user's request to replace a member, with its refusal if it has one already.
    package var replacement: ReplacementStatus?
    /// Warnings about the declared spec. They are only reported, and never affect the plan.
    package var specWarnings: [String] = []
    /// The progress of fetching a restore's snapshot; nil if no fetch is running.
    package var fetching: String?
    /// The result of the last fetch for a restore, if any.
    @Shared package var prepared: PreparedRestore?
    /// Why the first member of a restored cluster has no Pod or volume yet; nil if it has them, or
    /// needs none.
    package var seedAbsence: UnavailableReason?
    /// Why one of the other seeds cannot be built; nil if all can, or the first cannot either.
    package var otherSeedsAbsence: UnavailableReason?
    /// Since when only those other seeds have been awaited, on the monotonic clock.
    package var otherSeedsAwaitedSince: Duration?
    @Shared package var seedBuild: SeedBuild?
    /// The highest revision in the last status; 0 if that is lost. Observed only during a switch.
    package var reportedRevision: Int64 = 0
    /// Nil until this operator has looked at a standby's volume.
    @Shared package var staged: StagedData?
    /// When this operator first saw `spec.standby.promote`; nil while that is not true.
    package var promotionAsked: Timestamp?
    /// Nil if the cluster shows no sign of authentication or TLS.
    package var auth: AuthObservation?
    /// Nil if the cluster uses no TLS.
    package var certificates: CertificateObservation?
    package var users = DeclaredUsers()
    /// Why the clients' Service is missing; nil if it exists, or the operator keeps none.
    package var serviceAbsence: String?
    /// Problems with the supporting resources that the spec asks for, such as a Service.
    package var upkeepNotes: [Note] = []
    /// Why the API server would refuse the Pod that the rollout gives a member next.
    package var successorRefusal: UnavailableReason?
    /// No node has the labels and the size for that Pod, although one has for the present Pods.
    package var successorSuitsNoNode = false
    /// The members whose Pod the rollout would recreate, although no node could take the new one.
    package var strandedMembers: Set<String> = []
    /// The members whose PVC cannot be expanded to the size that an edit of the spec asks for.
    package var undersizedMembers: Set<String> = []
    /// Empty unless the etcd is external. The declared endpoints come first.
    package var endpoints: [Endpoint] = []
    package var externalMaintenance = ExternalMaintenance()
    /// Nil unless a StatefulSet is being adopted.
    package var adoption: AdoptionObservation?
    /// The step that is running in the background, across reconciles.
    package var runningStep: Step?
    /// Why the machine's processes could not be listed; nil if they could.
    package var processesUnknown: String?
    /// Set while no spec declares the cluster.
    package var missing: SpecMissing?
    /// Why the current contents of the cluster's spec file were rejected.
    package var rejected: String?
    /// Why the spec source cannot be read, which leaves it unknown whether the cluster is declared.
    package var outOfReach: String?
    package var now: Instant

    package init(name: ClusterName, spec: ClusterSpec, now: Instant) {
        self.name = name
        self.spec = spec
        self.comparedAt = now.monotonic
        self.now = now
    }
}

extension Observation {
    package func member(_ name: String) -> MemberObservation? {
        members.first { $0.name == name }
    }

    /// The members that serve this cluster. A process that listens on a member's port but reports
    /// another cluster ID is ignored.
    package var serving: [MemberObservation] {
        guard case .read(let record) = record else { return [] }
        return members.filter { $0.probe.isServing && $0.probe.clusterID == record.clusterID }
    }

    /// `memberList`, if it is this cluster's.
    var confirmedList: MemberList? {
        guard case .read(let record) = record, memberList?.clusterID == record.clusterID else {
            return nil
        }
        return memberList
    }

    package var servingUnmanagedIDs: Set<EtcdMemberID> {
        Set(unmanagedProbes.filter { $0.value.isServing && !$0.value.isLearner }.keys)
    }

    /// Why a member denies the operator access, and what to do; nil if none does.
    package var refusal: String? {
        members.first { $0.probe.verdict == .denied }.map { member in
            let denial = "\(member.name) denied the operator access (\(member.probe.message))"
            if let lockout { return "\(denial): \(lockout.message)" }
            let tls = certificates == nil ? "" : "the condition CertificatesValid, and "
            let user =
                spec.auth.enabled == true && !spec.auth.hasCredentials
                ? "the user etcd-operator has its saved password"
                : "\(credentialsField) names a user with the root role"
            let flags = hasExtraFlags ? "the flags in spec.settings.extraArgs, and " : ""
            return "\(denial): check \(flags)\(tls)that \(user)"
        }
    }

    /// The voter that reports itself as the leader, or else the leader that other voters report;
    /// nil if no voter reports one.
    package var leaderID: EtcdMemberID? {
        let named = serving.filter { $0.probe.leaderID != nil && !$0.probe.isLearner }
        let leader = named.first { $0.probe.leaderID == $0.probe.memberID }
        return (leader ?? named.first)?.probe.leaderID
    }
}

package struct Instant: Hashable, Sendable {
    /// The time since a fixed point before the operator started. It never decreases.
    package var monotonic: Duration
    package var wall: Timestamp

    package init(monotonic: Duration, wall: Timestamp) {
        self.monotonic = monotonic
        self.wall = wall
    }
}

/// The result of reading `cluster.json`.
package enum RecordState: Hashable, Sendable {
    case absent
    indirect case read(ClusterRecord)
    /// The file exists but is damaged, unreadable or from a newer version.
    case unusable(String)

    package var known: ClusterRecord? { if case .read(let record) = self { record } else { nil } }
}

/// No file declares the cluster any more.
package struct SpecMissing: Hashable, Sendable {
    /// How long the spec has been missing, on the monotonic clock.
    package var lasting: Duration
    /// The spec's directory is watched and readable, and is the same directory as before.
    package var sourceReadable: Bool
    /// How many specs disappeared within the same ten minutes, including this one.
    package var vanishedTogether: Int
    /// The policy of the last declaration, where that may differ from the accepted one.
    package var lastPolicy: ClusterSpec.DeletionPolicy?
    /// Why the runtime cannot confirm that a user deleted exactly this cluster.
    package var doubt: String?

    package init(lasting: Duration, sourceReadable: Bool, vanishedTogether: Int) {
        self.lasting = lasting
        self.sourceReadable = sourceReadable
        self.vanishedTogether = vanishedTogether
    }
}

/// The members of a cluster as etcd itself lists them.
package struct MemberList: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        package var id: EtcdMemberID
        /// Empty until the member has started once.
        package var name: String
        package var isLearner: Bool
        package var peerURLs: [String]
        /// Empty until the member has started once.
        package var clientURLs: [String]

        package init(
            id: EtcdMemberID,
            name: String,
            isLearner: Bool,
            peerURLs: [String] = [],
            clientURLs: [String] = []
        ) {
            self.id = id
            self.name = name
            self.isLearner = isLearner
            self.peerURLs = peerURLs
            self.clientURLs = clientURLs
        }
    }

    /// Lower-case hexadecimal.
    package var clusterID: String
    package var entries: [Entry]

    package init(clusterID: String, entries: [Entry]) {
        self.clusterID = clusterID
        self.entries = entries
    }

    package var voters: Int { entries.count { !$0.isLearner } }

    package func entry(_ id: EtcdMemberID?) -> Entry? {
        entries.first { $0.id == id }
    }

    package func entry(listeningOn peerURL: String) -> Entry? {
        entries.first { $0.peerURLs.contains(peerURL) }
    }
}

package struct Alarm: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        case noSpace = "NOSPACE"
        case corrupt = "CORRUPT"
    }

    package var kind: Kind
    /// May be 0: etcd also raises alarms that belong to no member.
    package var memberID: EtcdMemberID

    package init(_ kind: Kind, memberID: EtcdMemberID) {
        self.kind = kind
        self.memberID = memberID
    }
}

/// The compaction and defragmentations done since the NOSPACE alarm was raised.
package struct QuotaRemediation: Hashable, Sendable {
    /// The revision of the last compaction, and its time on the monotonic clock.
    package var compaction: Compaction?
    /// The names of the members defragmented since that compaction.
    package var defragmented: Set<String> = []

    package struct Compaction: Hashable, Sendable {
        package var revision: Int64
        package var at: Duration

        package init(revision: Int64, at: Duration) {
            self.revision = revision
            self.at = at
        }
    }

    package init() {}
}

/// The observed state of all of the operator's clusters together.
package struct FleetObservation: Hashable, Sendable {
    /// Why the operator currently distrusts its own probes (safety rule 16); nil if it trusts them.
    package var suspicion: String?
    /// The number of other clusters that are replacing a member.
    package var replacing = 0
    /// Replacements are limited because copying data takes disk and network bandwidth from every
    /// other cluster on the machine.
    package static let mostReplacing = 2

    package init() {}
}

/// A leader that lost leadership although it did not exit and the operator did not transfer it.
package struct LeaderLoss: Hashable, Sendable {
    package var member: String
    /// On the monotonic clock.
    package var at: Duration

    package init(member: String, at: Duration) {
        self.member = member
        self.at = at
    }
}
