import ClusterAPI
import ClusterModel
import DiskIO
import SimulationKit
import StorageDoubles

/// One machine of a `SiteWorld`, with its declared resources and its cluster's true history.
final class Site: @unchecked Sendable {  // because one thread drives the world
    let name: String
    let machine: OperatorWorld
    unowned let world: SiteWorld
    /// The site that this one is or was a standby of.
    var source: Site?
    /// Set if the site's cluster is an etcd that the world runs on this machine.
    var external: ExternalEtcd?
    private(set) var isDestroyed = false
    /// When the spec or a user was last edited.
    private(set) var editedAt = 0
    var spec: SiteSpec { didSet { declare(since: oldValue) } }

    /// The cluster's UID, kept after its deletion.
    private(set) var uid = ""
    /// The clusters that have run here, in order. A revert adds a branch of an earlier one.
    var timelines: [TrueTimeline] = []
    var timeline: TrueTimeline? { timelines.last }
    /// The data that each seed was built from, by cluster ID.
    var seeds: [UInt64: Replica.AppliedState] = [:]
    /// The cluster IDs of seeds that a requested restore switched to but that never ran.
    var unstartedRestores: Set<UInt64> = []
    /// Whether the spec enabled authentication when the last seeds were chosen.
    var seedNeedsAuthentication = false
    /// Whether the spec asked to keep leases when the last seeds were chosen.
    var seedKeepsLeases = false
    /// The restores and rewinds that were asked for, by ID.
    var requests: [String: SiteSpec.Request] = [:]
    /// The IDs of the restores and rewinds whose results have been checked.
    var checked: Set<String> = []
    /// When each false status claim was first observed.
    var untrueSince: [String: Int] = [:]
    /// When the cluster was last seen with a leader.
    var lastServedAt = 0
    var hasLostMember = false
    /// Bytes added to the reported size of the standby's database file.
    var standbyPadding: Int64 = 0
    /// When a user created or promoted the cluster.
    var foundedAt: Int
    /// When a user last ran `backup create --take-over`.
    var tookOverAt: Int?
    /// The site whose data this one was promoted with.
    weak var predecessor: Site?
    /// What the operator knew when it promoted the standby, and when that was.
    var promotion: (report: PromotionReport, at: Int)?
    /// The store that the last restore has reported as unreachable.
    var unreadStore: String?
    /// The auth revision of the standby's data.
    var stagedUsers: UInt64?
    /// How late the replica of its source's stores is, in microseconds; 0 if it reads the stores.
    var replicaDelay = 0
    /// Whether the site was promoted in a switchover without faults.
    var expectsCleanStop = false
    /// The site whose data the standby last legitimately followed.
    weak var followed: Site?
    /// The standby's status, and a lower bound on when it was written.
    var lastClaim: (status: StandbyStatus, after: Int)?
    var tracedStatus = ""
    /// The wall clock's offsets, and the simulation time at which each was set.
    var clockSteps: [(offset: Duration, at: Int)] = []
    /// Whether a revert to a copy of the disk is pending.
    var awaitsRevert = false
    /// The period that the revert undid.
    var forgottenTime: Range<Int>?
    /// The old store during a change of backup stores.
    var formerStore: String?
    /// When the user will follow the status's advice; `Int.max` while a command runs.
    var actsAt: Int?
    var deletionAskedAt: Int?
    /// Whether all data is wiped soon after the next restore or promotion.
    var isDoomed = false
    /// Full backups stall until this time.
    var delaysBackupsUntil = 0
    /// Whether this cluster competes with the primary for its name. It gets some writes and is then
    /// deleted.
    var isRival = false
    /// The source's completed restore, which the user copies into this spec after the promotion.
    var spentRestore: SiteSpec.Request?
    /// The users in the promoted data.
    var inheritedUsers: Set<String> = []
    var declaredUsers: Set<String> = []
    /// The users whose declarations were ever removed here.
    private(set) var withdrawnUsers: Set<String> = []
    var readyUsers: Set<String> = []
    /// The users that matched their declarations at the last rebuild, and that only the operator
    /// has changed since.
    var guardedUsers: Set<String> = []
    var appliedUsers: [String: AuthState.Access] = [:]
    /// The declarations of each user that may legitimately be in effect, oldest first; nil means
    /// undeclared. A name that was never declared here has no entry.
    var userVersions: [String: [(user: SiteSpec.User?, at: Int)]] = [:]
    /// When the operator last decided to build or use the seeds; 0 if it could not read all users.
    var seedsChosenAt = 0
    /// Each user's stored password, and the declaration that it was last seen with.
    var seenPasswords: [String: (password: String, rotation: Int)] = [:]
    /// The users whose files are currently invalid or empty.
    var brokenUsers: Set<String> = []
    var mendedAt = 0
    /// When each user's file was last removed for a moment.
    var fileRemovedAt: [String: Int] = [:]
    /// The number of the last operator that has seen the cluster's users.
    var lastServedOperator = 0
    private(set) var declaredAt: [String: Int] = [:]
    /// Saving credentials fails until this time.
    var credentialsFailUntil = 0
    /// The revision of each stored safety backup, by the ID of the cluster that was replaced.
    var safetyRevisions: [String: Int64] = [:]
    /// The checker's `trashOwners`, which must outlast a revert of the machine.
    var trashOwners: [String: String] = [:]
    var lastUsers = DecodedFileCache<[UserResource]>()

    init(
        _ name: String,
        _ machine: OperatorWorld,
        _ spec: SiteSpec,
        following source: Site?,
        in world: SiteWorld
    ) {
        self.name = name
        self.machine = machine
        self.spec = spec
        self.source = source
        self.world = world
        foundedAt = world.stage.now
        machine.site = self
        stepClock(by: world.drawSkew())
        do throws(DiskError) {
            let key = String(repeating: "A", count: 43) + "="
            try machine.disk.replace(SiteSpec.keyFile, with: Array(key.utf8))
        } catch {
            fatalError("cannot write a simulated key: \(error)")
        }
        declare(since: nil)
    }

    var stage: SimulationScheduler { world.stage }
    var bug: SiteBug? { world.options.bug }
    var isStandby: Bool { spec.follows != nil && !spec.promotes }
    var buckets: [Bucket] { spec.stores.map(world.bucket) }

    /// Whether a requested restore or rewind is unfinished.
    var hasOpenRequest: Bool {
        spec.restore.map { !checked.contains($0.id) } == true
            || spec.users.keys.contains(where: isRewinding)
    }

    /// Whether the cluster is serving, with no rollout, rebuild or rewind in progress.
    var isAtRest: Bool {
        guard leader != nil, let record = machine.record else { return false }
        return record.activity == .serving && record.rollout == nil && !hasOpenRequest
    }

    func isTrue(_ condition: Condition.Kind) -> Bool {
        machine.status?.condition(condition)?.status == .true
    }

    var isStatusFrozen: Bool {
        bug == .freezesStatus && isTrue(.backupHealthy)
            || bug == .freezesStandby && isStandby && isTrue(.ready)
    }

    /// The leader of the newest cluster, if a quorum confirms it.
    var leader: Replica? {
        machine.processes.compactMap(\.active).first { replica in
            replica.isLeader && replica.clusterID == timeline?.clusterID
                && machine.confirms(replica)
        }
    }

    private func declare(since old: SiteSpec?) {
        editedAt = stage.now
        declaredUsers.formUnion(spec.users.keys)
        if spec.text != old?.text { machine.declare(spec.text) }
        for user in Set(spec.users.keys).union((old?.users ?? [:]).keys).sorted() {
            let text = spec.text(ofUser: user)
            if text == old?.text(ofUser: user) { continue }
            if text == nil {
                seenPasswords[user] = nil
                withdrawnUsers.insert(user)
            }
            userVersions[user, default: [(nil, Self.never)]].append((spec.users[user], stage.now))
            // A standby has applied nothing, so it withdraws only its own declaration.
            if text == nil, source != nil, timeline == nil { userVersions[user] = nil }
            // The operator may never have read this declaration, and then keeps the inherited user.
            if text == nil, inheritedUsers.contains(user), !readyUsers.contains(user) {
                userVersions[user] = nil
            }
            if old?.users[user] == nil { declaredAt[user] = stage.now }
            if brokenUsers.remove(user) != nil { mendedAt = stage.now }
            machine.declare(user: user, text)
        }
    }

    func destroy() {
        machine.note(.fault, "it is destroyed")
        isDestroyed = true
        machine.losePower()
    }

    /// Boots the machine again, so that it competes with the primary.
    func revive() {
        machine.note(.fault, "it returns")
        (isDestroyed, isRival, untrueSince) = (false, true, [:])
    }

    func decides(_ plan: Plan, _ seen: Observation) {
        if case .read(let record) = seen.record { uid = record.uid }
        external?.checker.decides(plan, seen)
        countSituations(plan, seen)
        stagedUsers = seen.staged?.point?.authRevision
        if case .read(let record) = seen.record, let restore = record.activity.recovery?.restore {
            unreadStore = restore.unreadStore
        }
        if case .read(let record) = seen.record, let id = UInt64(record.clusterID, radix: 16),
            seeds[id] != nil, world.history.timelines[id] == nil,
            requests[record.restores?.last?.id ?? ""] != nil
        {
            unstartedRestores.insert(id)
        }
        for case .rebuild(let step) in plan.steps {
            if step == .copyStandby { world.stage.count(.standbyCopied) }
            if step == .keepOneSeed { world.stage.count(.oneSeedKept) }
            switch step {
            case .promoteStandby where seen.members.first?.directory == .intact: continue
            case .buildSeed, .usePreparedSeed, .promoteStandby:
                if let view = StandbyView(seen) { promotion = (view.promotionReport, stage.now) }
                seedNeedsAuthentication = seen.spec.auth.enabled == true
                seedKeepsLeases = seen.spec.healing.leases == .keep
                seedsChosenAt = seen.users.isComplete ? stage.now : 0
            default: continue
            }
        }
    }

    /// Checks a member that has just opened its data.
    func starts(_ process: SimulatedProcess, _ replica: Replica) {
        if let known = world.history.timelines[replica.clusterID] {
            for running in machine.processes.compactMap(\.replica) {
                world.history.observe(running)
            }
            countStart(of: process, in: known)
            guard process.minor < known.story.version else { return }
            let versions = "3.\(process.minor) in a cluster of 3.\(known.story.version)"
            return report(SiteChecker.versions, "\(process.name) started as \(versions)")
        }
        checkTLS(of: process)
        var origin = TrueTimeline.Origin.empty
        if let data = seeds[replica.clusterID] {
            origin = checkRebuilt(data)
            checkLeases(ofRebuilt: replica, from: data)
            checkAuthentication(ofRebuilt: replica)
            checkUsers(ofRebuilt: replica.story.auth, from: data.auth)
        } else if timeline != nil || source != nil {
            report(SiteChecker.data, "an empty cluster took the place of one with data")
        }
        unstartedRestores = []
        let timelineName = machine.record?.timelineName ?? ""
        let next = TrueTimeline(
            replica,
            timelineName,
            origin,
            after: timeline ?? source?.timeline,
            at: stage.now
        )
        machine.note(
            .start,
            "timeline \(timelineName) begins at revision \(replica.story.revision)"
        )
        timelines.append(next)
        world.history.timelines[replica.clusterID] = next
        countNewTimeline()
        if origin == .store, isDoomed { loseDataSoon() }
        if origin == .survivor { slowFirstBackup() }
    }

    func report(_ checker: String, _ text: String) {
        stage.report(checker, "site \(name): \(text)")
    }
}

/// The names of the checks. Their code is in the extensions of `Site`.
enum SiteChecker {
    static let data = "right data"
    static let access = "right access"
    static let leases = "ended leases"
    static let status = "true status"
    static let lag = "true lag"
    static let source = "chosen source"
    static let superseded = "known successor"
    static let stop = "clean stop"
    static let held = "held source"
    static let history = "one history"
    static let onlyReads = "an external etcd is only read"
    static let maintenance = "an external etcd is defragmented safely"
    static let timelines = "no needless timeline"
    static let versions = "no member starts below the cluster version (21)"
}
