import ClusterAPI
import ClusterModel
import Logging

/// What a worker knows of its cluster's declared users.
struct UserState {
    /// A change of any of these makes a pass due at once.
    struct Inputs: Equatable {
        let users: [UserResource]
        let isComplete: Bool
        let withdrawn: Set<String>
        let clusterID: String
        let isEnabled: Bool?
        /// `spec.auth.enabled`.
        let isWanted: Bool?
        let certificates: CertificateObservation?
        let endpoints: [String]
        let copies: [CredentialCopy]?
        /// The declared users that a standby's source manages; nil unless the cluster is a standby.
        let sourceUsers: [String]?
    }

    let ports: UserPorts
    /// Nil while a pass is using it.
    var reconciler: UserReconciler?
    /// What the last pass began with, and when the next is due regardless.
    var last: (inputs: Inputs, nextAt: Duration)?
    /// The result of that pass. Like `statuses` and `measured`, it is keyed by resource name.
    var results: [String: (spec: UserResource.Spec, problem: UserReconciler.Problem?)] = [:]
    var statuses: [String: UserStatus] = [:]
    /// `UserReconciler.inherited` after that pass.
    var inherited: [String] = []
    /// `UserReconciler.warnings` after that pass.
    var warnings: [String] = []
    /// `UserReconciler.claimed` after that pass.
    var claimed: Set<String> = []
    var copies = CopyPass()
    var isMeasuring = false
    /// What each user's last measurement covered, and when the next is due.
    var measured: [String: (permissions: [Permission], nextAt: Duration)] = [:]
    var published: [UserResource]?
    /// The changes of finished passes, until the next reconcile journals them.
    var unjournaled: [JournalEntry] = []
}

/// Users are reconciled and measured in the background, so that many of them delay no healing.
extension ClusterWorker {
    /// Bounds how long drift lasts, and how soon a changed password source is noticed.
    private static let passInterval = Duration.seconds(30)
    private static let copyInterval = Duration.seconds(5)
    private static let usageInterval = Duration.seconds(300)
    /// More users than this share journal lines, so that they do not displace the history.
    private static let maxUserLines = 10
    private static let maxNamesInWarning = 20

    func manageUsers(_ seen: Observation) async {
        guard userState != nil else { return }
        let obstacle = seen.obstacleToUsers
        if obstacle == nil, case .read(let record) = seen.record {
            let voters = seen.healthyVoters(record).map(\.clientURL)
            // The first is the leader.
            if let first = voters.first, let last = voters.last {
                startUserPass(seen, record, at: first)
                startMeasuring(seen.users.valid, at: last)
            }
        } else if let record = seen.activeStandby {
            startUserPass(seen, record, at: nil)
        }
        await publishUsers(seen, obstacle: obstacle)
    }

    /// - Parameter url: Nil for a standby, where the pass only writes credentials.
    private func startUserPass(_ seen: Observation, _ record: ClusterRecord, at url: String?) {
        guard let state = userState, let idle = state.reconciler else { return }
        var sourceUsers: [String]?
        if url == nil {
            sourceUsers = seen.users.valid.map(\.name).filter { record.sourceManages(user: $0) }
        }
        var certificates = seen.certificates
        certificates?.clients = ClientAdvice()
        let inputs = UserState.Inputs(
            users: seen.users.all.map(\.withoutStatus),
            isComplete: seen.users.isComplete,
            withdrawn: seen.users.withdrawn,
            clusterID: record.clusterID,
            isEnabled: seen.auth?.isEnabled,
            isWanted: seen.spec.auth.enabled,
            certificates: certificates,
            endpoints: state.ports.store.endpoints(of: record),
            copies: record.credentialCopies,
            sourceUsers: sourceUsers
        )
        if let last = state.last, last.inputs == inputs, seen.now.monotonic < last.nextAt { return }
        userState?.reconciler = nil
        userState?.copies.expire()
        background { [ports = state.ports] in
            var reconciler = idle
            if let url {
                await reconciler.reconcile(seen, record, at: url)
            } else {
                await reconciler.prepare(seen, record)
            }
            let copies = await CopyPass(seen.users, record, ports)
            await self.userPassEnded(reconciler, copies, inputs)
        }
    }

    private func userPassEnded(
        _ finished: UserReconciler,
        _ copies: CopyPass,
        _ inputs: UserState.Inputs
    ) async {
        var reconciler = finished
        reconciler.messages = []
        reconciler.entries = []
        userState?.unjournaled += finished.entries
        let hasNewWarning =
            userState?.inherited != finished.inherited || userState?.warnings != finished.warnings
        userState?.warnings = finished.warnings
        userState?.inherited = finished.inherited
        userState?.claimed = finished.claimed
        let isIdle = inputs.users.isEmpty && finished.inherited.isEmpty
        let idle: Duration = isIdle ? .seconds(86_400) : Self.passInterval
        let usual: Duration = copies.isWaiting ? Self.copyInterval : idle
        let delay: Duration = reconciler.isUnfinished ? .seconds(3) : usual
        userState?.copies = copies
        userState?.last = (inputs, clocks.monotonicNow() + delay)
        userState?.results = [:]
        for user in inputs.users {
            let problem: UserReconciler.Problem? = user.refusal ?? reconciler.problems[user.name]
            userState?.results[user.metadata.name] = (spec: user.spec, problem: problem)
        }
        userState?.reconciler = reconciler
        for message in finished.messages {
            await reporter.emitOrLog(.normal, .userChanged, message)
        }
        let hasNews = !finished.entries.isEmpty || hasNewWarning || !copies.emptied.isEmpty
        if !inputs.users.isEmpty || hasNews { trigger() }
    }

    /// Runs in a reconcile: on Kubernetes, one of two concurrent appends would be lost.
    func journalUserChanges() async {
        var entries: [JournalEntry] = userState?.unjournaled ?? []
        userState?.unjournaled = []
        entries = entries.filter { reporter.isNew($0) }
        if entries.count > Self.maxUserLines { entries = JournalEntry.merging(users: entries) }
        for entry in entries { await reporter.append(entry) }
    }

    /// When the users next need a reconcile, if that is soon.
    var usersDueIn: Duration? {
        guard userState?.reconciler?.isUnfinished == true else { return nil }
        return .seconds(3)
    }

    // MARK: - Usage

    private func startMeasuring(_ users: [UserResource], at url: String) {
        let now = clocks.monotonicNow()
        guard let state = userState, !state.isMeasuring else { return }
        let due = users.filter { user in
            guard let last = state.measured[user.metadata.name] else { return true }
            return last.permissions != user.spec.writable || now >= last.nextAt
        }
        if due.isEmpty { return }
        userState?.isMeasuring = true
        background { [requests = state.ports.requests, clocks, logger] in
            var usages: [String: UserStatus.Usage] = [:]
            for user in due {
                do throws(MemberError) {
                    let tally = UsageTally(of: user, at: clocks.wallNow())
                    usages[user.name] = try await requests.measure(tally, at: url).usage
                } catch {
                    let metadata: Logger.Metadata = ["user": "\(user.name)", "error": "\(error)"]
                    logger.warning("cannot measure a user's keys", metadata: metadata)
                }
            }
            await self.measuringEnded(due, usages, took: clocks.monotonicNow() - now)
        }
    }

    private func measuringEnded(
        _ users: [UserResource],
        _ usages: [String: UserStatus.Usage],
        took: Duration
    ) {
        let now = clocks.monotonicNow()
        for user in users {
            let usage = usages[user.name]
            let delay = usage == nil ? Self.passInterval : max(Self.usageInterval, took * 10)
            userState?.measured[user.metadata.name] = (user.spec.writable, now + delay)
            if let usage { userState?.statuses[user.metadata.name]?.usage = usage }
        }
        userState?.isMeasuring = false
        trigger()
    }

    // MARK: - Status

    /// For the cluster's `status.warnings`.
    var userWarnings: [String] {
        guard let state = userState else { return [] }
        return inheritedWarnings + state.warnings + state.copies.failures
    }

    private var inheritedWarnings: [String] {
        guard let names = userState?.inherited, !names.isEmpty else { return [] }
        var list = names.prefix(Self.maxNamesInWarning).joined(separator: ", ")
        let more = names.count - Self.maxNamesInWarning
        if more > 0 { list += " and \(more) more" }
        let warning =
            "users that came with a restore or promotion have no EtcdUser for this cluster, and "
            + "keep their access: \(list); declare them, or delete them with etcdctl"
        return [warning]
    }

    private func publishUsers(_ seen: Observation, obstacle: UserReconciler.Problem?) async {
        // Until the files are read, the last operator's list is better than an empty one.
        guard let state = userState, !seen.users.isLoading else { return }
        let isStandby = seen.activeStandby != nil
        let isRebuilt = state.last.map { !$0.inputs.describe(seen) } ?? false
        var usernames: Set<String> = []
        let users = seen.users.all.map { declared -> UserResource in
            var user = declared
            let name = user.metadata.name
            var status = state.statuses[name] ?? user.status ?? UserStatus()
            // Rewinds are recorded by username, and belong to the first resource that declares it.
            let isFirst = usernames.insert(user.name).inserted
            status.restore = isFirst ? seen.rewindStatus(of: user) : nil
            let result = state.results[name].flatMap {
                $0.spec == user.spec && !isRebuilt ? $0 : nil
            }
            if user.copies.isEmpty || result != nil { status.copies = state.copies.statuses[name] }
            // A standby's result reports the state of the credentials.
            let blocker: UserReconciler.Problem? = isStandby && result != nil ? nil : obstacle
            let edit = seen.users.invalidEdits[name].map { error -> UserReconciler.Problem in
                (.specRejected, "spec rejected, the last accepted spec stays in effect: \(error)")
            }
            if let problem = user.refusal ?? edit ?? blocker {
                status.update(for: user, problem, at: seen.now.wall)
            } else if let result {
                status.update(for: user, result.problem, at: seen.now.wall)
            } else if state.results[name] != nil {
                let what = isRebuilt ? "checking the rebuilt cluster" : "applying the changed spec"
                status.update(for: user, (.authenticationPending, what), at: seen.now.wall)
            }
            user.status = status
            return user
        }
        userState?.statuses = Dictionary(
            uniqueKeysWithValues: users.map { ($0.metadata.name, $0.status ?? UserStatus()) }
        )
        // A cluster that was never created must leave no trace (safety rule 11).
        guard case .read = seen.record, users != state.published else { return }
        do throws(OperatorError) {
            try await state.ports.store.publish(users)
            userState?.published = users
        } catch {
            logger.warning("cannot write the users' statuses", metadata: ["error": "\(error)"])
        }
    }
}

extension UserState.Inputs {
    /// False after a rebuild or a promotion, when the pass says nothing about the present users.
    fileprivate func describe(_ seen: Observation) -> Bool {
        guard case .read(let record) = seen.record else { return true }
        return clusterID == record.clusterID && (sourceUsers != nil) == record.activity.isStandby
    }
}

extension Observation {
    /// The record of a standby that is not paused, down or being deleted.
    fileprivate var activeStandby: ClusterRecord? {
        guard case .read(let known) = record, known.activity.isStandby, known.desired == .up,
            !spec.paused
        else { return nil }
        return known
    }

    /// Why no user can be changed now.
    fileprivate var obstacleToUsers: UserReconciler.Problem? {
        if let obstacle = obstacle(to: .users) { return obstacle }
        guard case .read(let record) = record, VoterSet(self).hasQuorum else {
            return (.notServing, "the cluster is not serving")
        }
        // A password must not cross the network before the TLS that the spec wants.
        guard record.mayUsePasswords else { return (.authenticationPending, "waiting for TLS") }
        return nil
    }
}

extension JournalEntry {
    /// One entry for each kind and result, whose target names all of its users.
    fileprivate static func merging(users entries: [JournalEntry]) -> [JournalEntry] {
        let groups = Dictionary(grouping: entries) { "\($0.kind ?? "") \($0.result)" }
        return groups.sorted { $0.key < $1.key }.map { group -> JournalEntry in
            var merged = group.value[0]
            if group.value.count == 1 { return merged }
            let verb: Substring = merged.step.prefix { $0 != " " }
            merged.step = "\(verb) \(group.value.count) users"
            merged.target = group.value.compactMap(\.target).joined(separator: ",")
            merged.after = nil
            return merged
        }
    }
}

extension UserResource {
    fileprivate var refusal: UserReconciler.Problem? { rejection.map { (.specRejected, $0) } }

    fileprivate var withoutStatus: UserResource {
        var user = self
        user.status = nil
        return user
    }
}

extension UserStatus {
    fileprivate mutating func update(
        for user: UserResource,
        _ problem: UserReconciler.Problem?,
        at now: Timestamp
    ) {
        observedGeneration = user.metadata.generation
        var problem = problem
        if problem == nil, let restore, restore.id == user.spec.restore?.id {
            let message = "rewind \(restore.id): \(restore.message)"
            if restore.phase == .pending { problem = (.rewinding, message) }
            if restore.phase == .failed { problem = (.rewindFailed, message) }
        }
        // The team that must consent may deploy later, so a waiting copy fails no deployment.
        let waiting = copies?.compactMap(\.message).first
        let ready: UserReconciler.Problem = waiting.map { (.copyWaiting, $0) } ?? (.asSpecified, "")
        let (reason, message) = problem ?? ready
        let isStalled = [.specRejected, .userConflict, .rewindFailed].contains(reason)
        // Deployment tools wait for `Ready`, and a standby's user has nothing else to wait for.
        let isReady = problem == nil || reason == .standby
        setReady(isReady, reason: reason.rawValue, message, isStalled: isStalled, at: now)
    }
}
