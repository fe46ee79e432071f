package import ClusterAPI

/// The decisions about a cluster that must never be made twice, stored as `cluster.json`.
package struct ClusterRecord: Hashable, Sendable {
    /// The state that the user requested by command, which overrides the spec (safety rule 14).
    package enum Desired: String, Hashable, Sendable, Codable {
        case up
        case down
        /// Stop the members and move everything to the trash.
        case deleted
    }

    package var namespace: String
    package var name: String
    /// Distinguishes this cluster from earlier and later ones with the same name.
    package var uid: String
    /// Starts at 1, and increases each time the cluster is rebuilt from a backup or a survivor.
    package var incarnation: Int
    /// See `TimelineOrigin.skipped`.
    package var skippedIncarnations: [Int]?
    /// The operator changes it only with `advance`.
    package var activity = Activity.planned
    /// A change that was refused. It is never stored, because such a record is never saved.
    var illegalChange: String?
    package private(set) var desired: Desired
    /// The value of `desired` before deletion was requested; nil if it never was.
    package private(set) var desiredBefore: Desired?
    /// The value of `--initial-cluster-token`.
    package var token: String
    /// etcd's cluster ID in lower-case hexadecimal, computed in advance from the token and peer
    /// URLs.
    package var clusterID: String
    package var members: [Member]
    /// The ordinal of the next member. Ordinals are never reused.
    package var nextOrdinal: Int
    /// Removed members, newest last. They keep IDs from being reused (safety rule 6), and show how
    /// often members were replaced (safety rule 15).
    package private(set) var departed: [RemovedMember]
    /// The client ports that members have left, newest last; nil if there are none. Some may be in
    /// use again.
    var vacatedPorts: [Int]?
    /// The voters added outside the operator, as last observed; nil if there are none.
    package var unmanagedVoters: [UnmanagedVoter]?
    /// The declared users, by name; nil if there are none.
    package var users: [String: UserRecord]?
    /// The Secrets in other namespaces that may hold users' credentials; nil if there are none.
    package var credentialCopies: [CredentialCopy]?
    /// Nil unless the etcd is external, and has responded.
    package internal(set) var raftPosition: RaftPosition?
    /// Nil unless the cluster came from a StatefulSet.
    @Shared package var adoption: Adoption?

    /// Oldest first; nil if there are none.
    package var replaced: [ReplacedCluster]?
    /// The last seeds that were released but could not be deleted; nil if there are none.
    package private(set) var unusedSeeds: [String]?
    /// Every restore ever started, oldest first; nil if there are none.
    package var restores: [RestoreRecord]?
    /// The last restores to a future point, oldest first; nil if there are none.
    package var refusedRestores: [RefusedRestore]?
    /// The ID in `spec.restore`, if an edit requested it after it had been used.
    var spentRestore: String?
    /// The ID of a restore that was pending while `spec.replicas` was 0, until a rebuild begins.
    var restoreBeforeStart: String?
    /// The data lost by the last recovery, or restore after a total loss; nil if there was none.
    @Shared package var lastDataLoss: DataLossStatus?
    /// The UIDs of earlier clusters with this name that were deleted here, or that this one was
    /// restored from; nil if there are none. The next cluster with this name does not start from
    /// their backups.
    package var predecessors: [String]?
    /// How the last timelines began, oldest first. Use `origin` for the current one.
    package var origins: [TimelineOrigin]?
    /// What a standby has learned from its source's backups, for its promotion. Any other cluster
    /// has only the defaults that it took over, and only until it starts.
    @Shared package var inheritance: InheritedMetadata?
    /// The users that were declared for this cluster, until the ledger lists them as deleted. Empty
    /// if `defaults.ownsAllUsers`.
    package var ownUsers: [String] = []
    /// Nil until there is a managed user.
    @Shared package internal(set) var ledger: UserLedger?
    /// Counts the ledger's changes, so that each reaches the backup store.
    package internal(set) var ledgerVersion: Int?
    /// Set from a stop of a cluster with backups until the stores know of the next start.
    @Shared package var plannedStop: PlannedStop?
    /// Set until every member has the desired configuration.
    @Shared package var rollout: Rollout?
    /// What the cluster does where its spec is silent. See `resolve` for how a spec gets them.
    package var defaults = ClusterDefaults.current
    /// An external etcd has no members whose addresses would show its runtime.
    var isExternalOnKubernetes = false
    /// See `restartedAt(declared:)`. Oldest first; nil outside Kubernetes.
    package var formerRestarts: [String]?
    /// See `ScheduleSpread`. Nil for exact times, as outside Kubernetes, where `Fleet` limits how
    /// many jobs run at once.
    package var scheduleOffset: Int64?
    /// The last accepted resource, complete with its defaults.
    @Shared package var accepted: EtcdCluster
    /// The resource that the members were configured from, apart from changes by a rollout in
    /// progress.
    @Shared package var applied: EtcdCluster
    /// The last enabled TLS settings, while TLS is being turned off.
    @Shared package internal(set) var retiringTLS: ClusterSpec.TLS?
    /// The file that declared the cluster.
    package var source: String
    /// Identifies the directory of `source`, so that a different one at the same path is noticed
    /// (safety rule 10).
    package var sourceFolder: FileIdentity?

    package init(cluster: EtcdCluster, uid: String, token: String, slots: [Slot], source: String) {
        namespace = cluster.name.namespace
        name = cluster.name.name
        self.uid = uid
        incarnation = 1
        desired = .up
        self.token = token
        var declared = cluster
        declared.status = nil
        accepted = declared
        applied = declared
        self.source = source
        nextOrdinal = slots.count
        departed = []
        clusterID = ""
        members = []
        // Auto may be the default. If it was stated, the next reconcile records that.
        if cluster.spec.tls.mode != .auto { defaults.spec.tls = cluster.spec.tls }
        place(in: slots)
        if isOnKubernetes { scheduleOffset = ScheduleSpread.offset(forUID: uid) }
    }

    /// Sets the desired state. A deletion can be cancelled until all files have been moved.
    package mutating func want(_ desired: Desired) {
        if desired == .deleted, self.desired != .deleted { desiredBefore = self.desired }
        self.desired = desired
    }

    /// Assigns the slots, which determine the IDs and members. Allowed only before any has started.
    package mutating func place(in slots: [Slot]) {
        if activity.hasStarted {
            illegalChange = "its members have started, so their IDs must stay"
            return
        }
        let tls = applied.spec.tls.isEnabled
        let identity = ExpectedIdentity(peerURLs: slots.map { $0.peerURL(tls: tls) }, token: token)
        clusterID = identity.clusterID
        members = []
        for (ordinal, pair) in zip(slots, identity.memberIDs).enumerated() {
            members.append(
                Member(
                    name: "\(name)-\(ordinal)",
                    ordinal: ordinal,
                    slot: pair.0,
                    id: pair.1,
                    disk: nextDisk(of: applied.spec),
                    peerTLS: tls
                )
            )
        }
    }
}

extension ClusterRecord {
    package var cluster: ClusterName { ClusterName(namespace: namespace, name: name) }

    /// The name of this timeline's directory in a backup store.
    package var timelineName: String { "\(uid)-\(incarnation)" }

    package func member(_ name: String) -> Member? {
        members.first { $0.name == name }
    }

    package var slots: [Slot] { isExternal ? [] : members.map(\.slot) }

    package var isExternal: Bool { activity == .external }

    package var isOnKubernetes: Bool {
        isExternal ? isExternalOnKubernetes : members.contains { $0.slot.domain != nil }
    }

    /// The port block to use if the spec leaves the choice to the operator. During a move between
    /// blocks, this is the old one.
    package var block: Int { members.first?.slot.block ?? 0 }

    /// The members known to vote in etcd. One marked for removal votes until it is off the member
    /// list.
    package var voters: [Member] {
        members.filter { $0.isVoter && $0.departure?.unlistedAt == nil }
    }

    /// Some member runs the embedded engine, or would be rolled back to it.
    package var hasEmbeddedMembers: Bool {
        members.contains { $0.launch?.isEmbedded == true || $0.lastGood?.isEmbedded == true }
    }

    /// The members that are not marked for removal.
    package var staying: [Member] { members.filter { $0.departure == nil } }

    /// The storage path for a new member: the one with the fewest members, so that losing a disk
    /// loses as few as possible.
    ///
    /// - Parameter missing: Paths that take no writes. They are chosen only if no path does.
    package func nextDisk(of spec: ClusterSpec, without missing: [String] = []) -> String? {
        let lasting = members.filter { !isLeftFromSurge($0) }
        func use(_ folder: String) -> Int { lasting.count { $0.disk == folder } }
        let there = spec.storage.paths.filter { !missing.contains($0) }
        return (there.isEmpty ? spec.storage.paths : there).min { use($0) < use($1) }
    }

    /// Records a new member, which will join the running cluster as a learner.
    package mutating func allocateMember(
        in slot: Slot,
        on disk: String? = nil,
        peerTLS: Bool = false,
        replacing predecessor: String? = nil
    ) {
        var member = Member(
            name: "\(name)-\(nextOrdinal)",
            ordinal: nextOrdinal,
            slot: slot,
            id: nil,
            isVoter: false,
            disk: disk,
            peerTLS: peerTLS
        )
        member.predecessor = predecessor
        member.plannedGeneration = accepted.metadata.generation
        members.append(member)
        nextOrdinal += 1
    }

    /// Records these members as voters, regardless of their previous state.
    package mutating func keepVotes(of names: [String]) {
        for name in names {
            update(name) { member in
                member.isVoter = true
                member.departure?.unlistedAt = nil
            }
        }
    }

    /// Advances `nextOrdinal` so that no new member gets one of these names.
    package mutating func passOver(_ names: [String]) {
        for other in names {
            guard other.hasPrefix("\(name)-"), let used = Int(other.dropFirst(name.count + 1)),
                used < Int.max
            else { continue }
            nextOrdinal = max(nextOrdinal, used + 1)
        }
    }

    /// Drops a member that has been removed and whose files have been moved to the trash.
    package mutating func forget(_ name: String) {
        guard let member = member(name) else { return }
        members.removeAll { $0.name == name }
        vacatePort(of: member)
        if member.adopted != nil, !hasAdoptedMembers { advance(.finishAdoption) }
        guard let departure = member.departure else { return }
        departed.append(
            RemovedMember(
                member: name,
                id: member.id,
                wasVoter: member.isVoter,
                cause: departure.cause,
                at: departure.at,
                successor: nextOrdinal,
                isRequested: departure.isRequested,
                slot: member.slot,
                incarnation: incarnation,
                isForRestore: departure.isForRestore
            )
        )
        departed.removeFirst(max(0, departed.count - ClusterRecord.departedKept))
    }

    private static let departedKept = 64

    /// Releases all seeds but the first, or a standby's copies.
    ///
    /// - Parameter undeleted: The seeds whose data could not be deleted.
    package mutating func keepOneSeed(leaving undeleted: [String]) {
        if activity.isStandby { advance(.releaseSeeds) } else { updateSeeds { $0.count = nil } }
        if undeleted.isEmpty { return }
        unusedSeeds = ((unusedSeeds ?? []) + undeleted).suffix(ClusterRecord.departedKept)
    }

    package mutating func update(_ name: String, _ change: (inout Member) -> Void) {
        guard let index = members.firstIndex(where: { $0.name == name }) else { return }
        change(&members[index])
    }

    /// Why this record must not be saved; nil if it may be.
    package var brokenInvariant: String? {
        if let why = illegalChange ?? flaw { return why }
        if isExternal ? !managedMembers.isEmpty : activity.isAdopting != hasAdoptedMembers {
            return "its adopted members do not fit its state (\(activity.name))"
        }
        let ids = members.compactMap(\.id)
        return Set(ids).count == ids.count ? nil : "two members have the same ID"
    }

    /// Why the record is invalid; nil if it is valid.
    package var flaw: String? {
        if Set(members.map(\.name)).count != members.count {
            return "two members have the same name"
        }
        if isExternal { return nil }
        if members.isEmpty { return "it lists no members" }
        let isPair = { (slot: Slot) in
            (0..<Slot.count).contains(slot.number) && (0..<Slot.count).contains(slot.clientNumber)
                && (1...65_500).contains(slot.block)
        }
        if let lost = members.first(where: { !isPair($0.slot) }) {
            return "\(lost.name) has no valid port"
        }
        let clients = Set<String>(slots.map { $0.clientURL })
        let peers = Set<String>(slots.map { $0.peerURL })
        if min(clients.count, peers.count) < members.count {
            return "two members have the same address"
        }
        return nil
    }
}

/// `address:port`, with brackets around an IPv6 address.
package func hostPort(_ address: String, _ port: Int) -> String {
    address.contains(":") ? "[\(address)]:\(port)" : "\(address):\(port)"
}

/// The stored form keeps the keys of every release, and spreads the activity over four of them.
extension ClusterRecord: Codable {
    private enum Phase: String, Codable {
        case planned, started, bootstrapped
        /// Releases that would try to manage the members cannot decode this.
        case external
    }

    private enum Key: String, CodingKey {
        case phase, isStandby, recovery, reservedSeed
        case namespace, name, uid, incarnation, desired, desiredBefore, token, clusterID, members
        case nextOrdinal, departed, users, adoption, replaced, restores, lastDataLoss, predecessors
        case skippedIncarnations, spentRestore, restoreBeforeStart
        case formerRestarts, unusedSeeds, vacatedPorts, refusedRestores, plannedStop
        case rollout, scheduleOffset, accepted, applied, retiringTLS, raftPosition
        case source, sourceFolder, origins, inheritance, ledger, ledgerVersion, credentialCopies
        case unmanagedVoters = "strangers"
    }

    package init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: Key.self)
        namespace = try fields.required(.namespace)
        name = try fields.required(.name)
        uid = try fields.required(.uid)
        incarnation = try fields.required(.incarnation)
        desired = try fields.required(.desired)
        desiredBefore = try fields.optional(.desiredBefore)
        token = try fields.required(.token)
        clusterID = try fields.required(.clusterID)
        members = try fields.required(.members)
        nextOrdinal = try fields.required(.nextOrdinal)
        departed = try fields.required(.departed)
        vacatedPorts = try fields.optional(.vacatedPorts)
        unmanagedVoters = try fields.optional(.unmanagedVoters)
        users = try fields.optional(.users)
        credentialCopies = try fields.optional(.credentialCopies)
        replaced = try fields.optional(.replaced)
        unusedSeeds = try fields.optional(.unusedSeeds)
        restores = try fields.optional(.restores)
        skippedIncarnations = try fields.optional(.skippedIncarnations)
        refusedRestores = try fields.optional(.refusedRestores)
        spentRestore = try fields.optional(.spentRestore)
        restoreBeforeStart = try fields.optional(.restoreBeforeStart)
        predecessors = try fields.optional(.predecessors)
        origins = try fields.optional(.origins)
        formerRestarts = try fields.optional(.formerRestarts)
        scheduleOffset = try fields.optional(.scheduleOffset)
        source = try fields.required(.source)
        sourceFolder = try fields.optional(.sourceFolder)
        accepted = try fields.required(.accepted)
        applied = try fields.required(.applied)
        adoption = try fields.optional(.adoption)
        lastDataLoss = try fields.optional(.lastDataLoss)
        rollout = try fields.optional(.rollout)
        plannedStop = try fields.optional(.plannedStop)
        retiringTLS = try fields.optional(.retiringTLS)
        inheritance = try fields.optional(.inheritance)
        ledger = try fields.optional(.ledger)
        ledgerVersion = try fields.optional(.ledgerVersion)
        raftPosition = try fields.optional(.raftPosition)
        activity = try decodeActivity(from: fields)
        try StoredDefaults(from: decoder).apply(to: &self)
        try StoredPolicies(from: decoder).apply(to: &self)
    }

    private func decodeActivity(from fields: KeyedDecodingContainer<Key>) throws -> Activity {
        let phase: Phase = try fields.required(.phase)
        let isStandby: Bool = try fields.optional(.isStandby) ?? false
        let recovery: Recovery? = try fields.optional(.recovery)
        let seed: ReservedSeed? = try fields.optional(.reservedSeed)
        switch (phase, isStandby, recovery, seed) {
        // Older releases wrote `started` into the members' copies of a standby's record.
        case (.planned, true, nil, _), (.started, true, nil, _):
            return .rebuilding(hasRestored(Self.promotionID) ? .promoting(seed) : .standby(seed))
        case (.planned, false, nil, nil): return .planned
        case (.external, false, nil, nil): return .external
        case (.started, false, nil, nil): return .bootstrapping
        case (.started, false, let recovery?, _): return .rebuilding(.cloning(recovery, seed))
        // A record that was rebuilt from such a copy kept the flag after its promotion.
        case (.bootstrapped, _, nil, nil):
            return hasAdoptedMembers ? .adopting(isStatefulSet: adoption != nil) : .serving
        case (.bootstrapped, _, nil, let seed?): return .rebuilding(.preparing(seed))
        case (.bootstrapped, _, let recovery?, _): return .rebuilding(.switching(recovery, seed))
        default:
            throw DecodingError.dataCorruptedError(
                forKey: .phase,
                in: fields,
                debugDescription: "the phase contradicts isStandby, recovery or reservedSeed"
            )
        }
    }

    package func encode(to encoder: any Encoder) throws {
        try StoredDefaults(of: self).encode(to: encoder)
        var fields = encoder.container(keyedBy: Key.self)
        let phase: Phase =
            activity.hasBootstrapped ? .bootstrapped : activity.hasStarted ? .started : .planned
        try fields.encode(isExternal ? .external : phase, forKey: .phase)
        if activity.isStandby { try fields.encode(true, forKey: .isStandby) }
        try fields.encodeIfPresent(activity.recovery, forKey: .recovery)
        try fields.encodeIfPresent(activity.reservedSeed, forKey: .reservedSeed)
        try fields.encode(namespace, forKey: .namespace)
        try fields.encode(name, forKey: .name)
        try fields.encode(uid, forKey: .uid)
        try fields.encode(incarnation, forKey: .incarnation)
        try fields.encode(desired, forKey: .desired)
        try fields.encodeIfPresent(desiredBefore, forKey: .desiredBefore)
        try fields.encode(token, forKey: .token)
        try fields.encode(clusterID, forKey: .clusterID)
        try fields.encode(members, forKey: .members)
        try fields.encode(nextOrdinal, forKey: .nextOrdinal)
        try fields.encode(departed, forKey: .departed)
        try fields.encodeIfPresent(vacatedPorts, forKey: .vacatedPorts)
        try fields.encodeIfPresent(unmanagedVoters, forKey: .unmanagedVoters)
        try fields.encodeIfPresent(users, forKey: .users)
        try fields.encodeIfPresent(credentialCopies, forKey: .credentialCopies)
        try fields.encodeIfPresent(adoption, forKey: .adoption)
        try fields.encodeIfPresent(replaced, forKey: .replaced)
        try fields.encodeIfPresent(unusedSeeds, forKey: .unusedSeeds)
        try fields.encodeIfPresent(restores, forKey: .restores)
        try fields.encodeIfPresent(refusedRestores, forKey: .refusedRestores)
        try fields.encodeIfPresent(spentRestore, forKey: .spentRestore)
        try fields.encodeIfPresent(restoreBeforeStart, forKey: .restoreBeforeStart)
        try fields.encodeIfPresent(lastDataLoss, forKey: .lastDataLoss)
        try fields.encodeIfPresent(skippedIncarnations, forKey: .skippedIncarnations)
        try fields.encodeIfPresent(predecessors, forKey: .predecessors)
        try fields.encodeIfPresent(origins, forKey: .origins)
        try fields.encodeIfPresent(inheritance, forKey: .inheritance)
        try fields.encodeIfPresent(ledger, forKey: .ledger)
        try fields.encodeIfPresent(ledgerVersion, forKey: .ledgerVersion)
        try fields.encodeIfPresent(raftPosition, forKey: .raftPosition)
        try fields.encodeIfPresent(rollout, forKey: .rollout)
        try fields.encodeIfPresent(plannedStop, forKey: .plannedStop)
        try fields.encodeIfPresent(formerRestarts, forKey: .formerRestarts)
        try fields.encodeIfPresent(scheduleOffset, forKey: .scheduleOffset)
        try fields.encode(accepted, forKey: .accepted)
        try fields.encode(applied, forKey: .applied)
        try fields.encodeIfPresent(retiringTLS, forKey: .retiringTLS)
        try fields.encode(source, forKey: .source)
        try fields.encodeIfPresent(sourceFolder, forKey: .sourceFolder)
    }
}

extension KeyedDecodingContainer {
    fileprivate func required<Value: Decodable>(_ key: Key) throws -> Value {
        try decode(Value.self, forKey: key)
    }

    fileprivate func optional<Value: Decodable>(_ key: Key) throws -> Value? {
        try decodeIfPresent(Value.self, forKey: key)
    }
}
