package import ClusterAPI

/// A change of the members' configuration, from its start until every member has it. Part of
/// `cluster.json`.
///
/// One member at a time gets a new configuration (`Member.next`) and is restarted with it. The old
/// one is kept (`Member.lastGood`) until the new one has passed probation (safety rule 15). If the
/// operator dies at any point, the next reconcile resumes from the record.
package struct Rollout: Hashable, Sendable, Codable {
    /// The resource that members are configured from. It may be an intermediate step toward `goal`:
    /// see `ClusterRecord.target(for:)`.
    @Shared package var target: EtcdCluster
    /// The resource that is ultimately wanted.
    @Shared package var goal: EtcdCluster
    /// The operator's own copy of the binary, as in `MemberLaunchConfig`.
    package var program: String
    package var sha256: String
    /// Why the rollout is halted until the spec changes; nil while it proceeds.
    package var halted: String?
    /// Nil if the target uses no TLS.
    package var tls: RolloutTLS?
    /// The etcd release that updated members report; nil if it is not known.
    package var version: String?
    /// True while the target's Pod is refused or suits no node. Healing then does without it.
    package var hasUnusablePod: Bool?

    package init(target: EtcdCluster, goal: EtcdCluster, program: String, sha256: String) {
        self.target = target
        self.goal = goal
        self.program = program
        self.sha256 = sha256
    }
}

extension MemberLaunchConfig {
    /// The value of a flag, by its name without dashes.
    package func value(of flag: String) -> String? {
        let prefix = "--\(flag)="
        return arguments.first { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }
    }

    /// Whether this runs `etcd-member`, the only engine with this flag. It and etcd cannot read
    /// each other's data.
    package var isEmbedded: Bool { value(of: "compatibility") != nil }

    package var quota: Quantity? {
        value(of: "quota-backend-bytes").flatMap { Int64($0) }.map { Quantity(bytes: $0) }
    }

    /// Whether both have the same binary and arguments, ignoring `--initial-cluster`, which matters
    /// only at the first start.
    package func isLike(_ other: MemberLaunchConfig) -> Bool {
        func rest(_ launch: MemberLaunchConfig) -> [String] {
            launch.arguments.filter { !$0.hasPrefix("--initial-cluster=") }
        }
        return program == other.program && sha256 == other.sha256 && pod == other.pod
            && tls == other.tls && rest(self) == rest(other)
    }

    fileprivate func milliseconds(_ flag: String) -> Duration? {
        value(of: flag).flatMap { Int64($0) }.map { .milliseconds($0) }
    }
}

extension ClusterRecord.Member {
    /// Switches to the next configuration just before a start. The last working one is kept until
    /// the new one has passed probation.
    package mutating func takeNextLaunch() {
        guard let next else { return }
        if next == lastGood { lastGood = nil } else if lastGood == nil { lastGood = launch }
        (launch, self.next) = (next, nil)
    }
}

extension ClusterRecord {
    /// Starts a rollout to `target`, in place of any other.
    package mutating func beginRollout(
        to target: EtcdCluster,
        program: String,
        sha256: String,
        trustHash: String?,
        version: EtcdVersion? = nil
    ) {
        var next = Rollout(target: target, goal: accepted, program: program, sha256: sha256)
        next.version = (target.spec.embeddedVersion ?? version)?.description
        next.tls = rolloutTLS(to: target.spec, trustHash: trustHash)
        rollout = next
    }

    package mutating func finishRollout() {
        guard let target = rollout?.target else { return }
        applied = target
        rollout = nil
        for index in members.indices { members[index].correctedGeneration = nil }
        if !usesTLS { retiringTLS = nil }
    }

    /// Gives the member the rollout's configuration at its next start.
    package mutating func scheduleUpdate(of name: String) {
        let next = member(name).flatMap(wantedLaunch)
        update(name) { ($0.next, $0.correctedGeneration) = (next, nil) }
    }

    package mutating func endProbation(of name: String) {
        update(name) { ($0.lastGood, $0.correctedGeneration) = (nil, nil) }
    }

    /// The spec that selected this configuration's binary.
    package func spec(behind launch: MemberLaunchConfig) -> ClusterSpec {
        if let rollout, rollout.sha256 == launch.sha256 { return rollout.target.spec }
        return applied.spec
    }

    /// The configuration that the rollout wants for a member; nil if the member was never started
    /// or there is no rollout.
    package func wantedLaunch(of member: Member) -> MemberLaunchConfig? {
        guard let rollout, let launch = member.next ?? member.launch else { return nil }
        let spec = rollout.target.spec
        return MemberLaunchConfig(
            program: rollout.program,
            sha256: rollout.sha256,
            arguments: MemberFlags(record: self, spec: spec).arguments(member, insteadOf: launch),
            spec: spec,
            trustHash: rollout.tls?.trustHash
        )
    }

    /// The `spec.pod` of a joining member that has never run. It takes an edit at once: the rollout
    /// waits for it, and it may be impossible to schedule without the edit.
    package var podForNewMembers: ClusterSpec.Pod {
        guard let rollout, rollout.halted == nil else { return applied.spec.pod }
        let isHealing = voters.count < accepted.spec.replicas
        return (rollout.hasUnusablePod == true && isHealing ? applied : rollout.target).spec.pod
    }

    /// The rollout gives the members another image of the same etcd. New members get it at once,
    /// because the old one may be impossible to pull.
    package var rollsOutImage: Bool {
        guard isOnKubernetes, let rollout, rollout.halted == nil,
            rollout.target.spec.renewsProgram(of: applied.spec),
            rollout.target.spec.tls == applied.spec.tls
        else { return false }
        return rollout.target.spec.engine.isSameEtcd(as: applied.spec.engine)
    }

    /// Whether the member needs a new configuration or a replacement.
    package func isOutdated(_ member: Member) -> Bool {
        member.adopted != nil || isMisplaced(member) || hasOutdatedConfig(member)
    }

    /// Whether the member's configuration differs from the one that the rollout wants.
    package func hasOutdatedConfig(_ member: Member) -> Bool {
        wantedLaunch(of: member).map { $0 != member.next ?? member.launch } ?? false
    }

    /// Whether the rollout must replace the member, because its data would not survive the change:
    /// it is in another engine's format, or in a Pod that has to be recreated.
    package func cannotUpdateInPlace(_ member: Member) -> Bool {
        guard let rollout, let launch = member.launch else { return false }
        let spec = rollout.target.spec
        if launch.isEmbedded != spec.isEmbedded { return true }
        return spec.storage.isEphemeral
            && (launch.program != rollout.program || launch.pod ?? ClusterSpec.Pod() != spec.pod)
    }

    /// Whether the member's URLs or storage path are no longer the desired ones. It is then
    /// replaced rather than moved: its peers know it by its URL, and copying data is left to Raft.
    func isMisplaced(_ member: Member) -> Bool {
        let disks = (rollout?.target ?? applied).spec.storage.paths
        let isOnItsDisk = member.disk.map(disks.contains) ?? disks.isEmpty
        if !isOnItsDisk || hasOldPeerScheme(member) || isLeftFromSurge(member) { return true }
        return rollout.map { !member.slot.matches($0.target.spec.network) } ?? false
    }

    /// Returns the member to its last working configuration at its next start, and halts the
    /// rollout so that no other member gets the one that failed.
    package mutating func rollBack(_ member: Member, why: String) {
        // The failed configuration may no longer be the desired one.
        if !hasOutdatedConfig(member) { rollout?.halted = why }
        // If the member never started with the new configuration, this just clears it.
        update(member.name) { $0.next = $0.lastGood }
    }

    /// The desired configuration for a member that cannot start with its current one; nil if there
    /// is none.
    ///
    /// - Parameters:
    ///   - keepsEngine: The member has data that only its current engine can read.
    ///   - keepsNodes: Its volume rules out the desired placement.
    package func reconfiguredLaunch(of member: Member, keepsEngine: Bool, keepsNodes: Bool = false)
        -> MemberLaunchConfig?
    {
        let launch = wantedLaunch(of: member, keepsEngine: keepsEngine)
        return keepsNodes ? launch?.placed(like: member.launch?.pod) : launch
    }

    private func wantedLaunch(of member: Member, keepsEngine: Bool) -> MemberLaunchConfig? {
        guard keepsEngine, let rollout, let launch = member.launch,
            launch.isEmbedded != rollout.target.spec.isEmbedded
        else { return wantedLaunch(of: member) }
        // Take the engine from the member: the rollout that set it may never have finished.
        var spec = rollout.target.spec
        spec.engine =
            launch.value(of: "compatibility").map { .embedded(compatibility: $0) }
            ?? .etcd(version: nil, binary: launch.program)
        let flags = MemberFlags(record: self, spec: spec)
        return MemberLaunchConfig(
            program: launch.program,
            sha256: launch.sha256,
            arguments: flags.arguments(member, insteadOf: launch),
            spec: spec,
            trustHash: rollout.tls?.trustHash
        )
    }

    /// Gives the desired configuration to a member that cannot start with its current one. If the
    /// cluster has never served, the previous spec is unproven too, so new members also get the
    /// desired one.
    package mutating func reconfigure(
        _ member: Member,
        keepsEngine: Bool = false,
        keepsNodes: Bool = false
    ) {
        guard
            let launch = reconfiguredLaunch(
                of: member,
                keepsEngine: keepsEngine,
                keepsNodes: keepsNodes
            )
        else { return }
        update(member.name) {
            $0.launch = launch
            $0.next = nil
        }
        guard !activity.hasBootstrapped, let rollout,
            launch.isEmbedded == rollout.target.spec.isEmbedded
        else { return }
        applied = rollout.target
    }

    /// The next rollout target on the way to `spec`. That is `spec` itself, unless leaders with the
    /// old or new heartbeat interval would be too slow for followers with the other election
    /// timeout (safety rule 22). Then it is an intermediate spec with the shortest heartbeat and
    /// the longest timeout, which is compatible with all. TLS is turned on and off in stages too.
    package func target(for spec: ClusterSpec) -> EtcdCluster {
        let launches = members.flatMap { [$0.launch, $0.next].compactMap { $0 } }
        // A joining member may get the applied settings.
        let old = applied.spec.settings
        let beats =
            [old.heartbeatInterval] + launches.compactMap { $0.milliseconds("heartbeat-interval") }
        let timeouts =
            [old.electionTimeout] + launches.compactMap { $0.milliseconds("election-timeout") }
        var target = accepted
        target.spec = spec
        target.spec.tls = stage(toward: spec.tls)
        let settings = spec.settings
        let least = ClusterSpec.Settings.leastBeats
        let isSafe =
            beats.allSatisfy { settings.electionTimeout >= $0 * least }
            && timeouts.allSatisfy { $0 >= settings.heartbeatInterval * least }
        if !isSafe {
            target.spec.settings.heartbeatInterval = min(
                settings.heartbeatInterval,
                beats.min() ?? settings.heartbeatInterval
            )
            target.spec.settings.electionTimeout = max(
                settings.electionTimeout,
                timeouts.max() ?? settings.electionTimeout
            )
        }
        return target
    }
}

extension ClusterSpec.Engine {
    /// Whether the two differ in their image at most.
    package func isSameEtcd(as other: Self) -> Bool {
        if case .etcd(let own?, _, _) = self, case .etcd(let others?, _, _) = other {
            return own == others
        }
        return self == other
    }
}
