import ClusterAPI
import ClusterModel

/// Steps that change the members' configurations. Each is saved before a member is stopped.
extension StepRun {
    func beginRollout(to target: EtcdCluster) async throws(OperatorError) -> Outcome {
        let pinned = try await targetBinary(for: target)
        let version = await upstreamVersion(of: pinned, for: target.spec)
        let before = record.rollout?.target ?? record.applied
        try await checkNewMetricsPorts(for: target.spec)
        try await changeMembers {
            $0.beginRollout(
                to: target,
                program: pinned.program,
                sha256: pinned.sha256,
                trustHash: seen.trustHash,
                version: version
            )
        }
        await placement.reserve(record)
        return .changed(
            from: "generation \(before.metadata.shownGeneration)",
            to: "generation \(target.metadata.shownGeneration)"
        )
    }

    /// Finds a taken metrics port before a member is stopped to get it.
    private func checkNewMetricsPorts(for spec: ClusterSpec) async throws(OperatorError) {
        guard spec.usesMetricsPorts else { return }
        let gaining = record.staying.filter { (member: ClusterRecord.Member) -> Bool in
            guard let launch = member.launch else { return false }
            return launch.value(of: ManagedFlags.metrics) == nil
                && member.slot.matches(spec.network)
        }
        try await placement.checkMetricsPorts(of: gaining.map(\.slot), uid: record.uid)
    }

    /// Nil if the binary does not report one. Its first member then fails, and is rolled back.
    private func upstreamVersion(
        of pinned: PinnedBinary,
        for spec: ClusterSpec
    ) async -> EtcdVersion? {
        guard !spec.isEmbedded,
            let binary = try? programs.path(of: pinned, from: programs.path(for: spec))
        else { return nil }
        return try? await programs.version(of: binary)
    }

    func changeDowngrade(to version: String?) async throws(MemberError) -> Outcome {
        let url = try await confirmed(by: seen.healthyVoters(record)).url
        try await members.setDowngrade(to: version, through: url)
        return .done
    }

    func updateMember(_ name: String) async throws(OperatorError) -> Outcome {
        guard let member = record.member(name), record.hasOutdatedConfig(member) else {
            return try await stop([name])
        }
        try await changeMembers { $0.scheduleUpdate(of: name) }
        return try await stop([name]).afterChange
    }

    func correctSettings(of name: String) async throws(OperatorError) -> Outcome {
        let spec = seen.spec
        try await changeMembers { $0.correctSettings(of: name, for: spec) }
        return try await stop([name]).afterChange
    }

    func reconfigure(_ name: String, keepsEngine: Bool) async throws(OperatorError) -> Outcome {
        guard let member = record.member(name), record.hasOutdatedConfig(member) else {
            return .unchanged
        }
        let keepsNodes = seen.strandedMembers.contains(name)
        // The member does not run with its old configuration, so none is kept for a rollback.
        // A new Pod ends any old process, and the old Pod may be unable to check for one.
        let wanted = record.reconfiguredLaunch(
            of: member,
            keepsEngine: keepsEngine,
            keepsNodes: keepsNodes
        )
        let hasNewImage = record.isOnKubernetes && wanted?.program != member.launch?.program
        if wanted?.pod == member.launch?.pod, !hasNewImage {
            try await memberData.checkUnused(name)
        }
        try await changeMembers {
            $0.reconfigure(member, keepsEngine: keepsEngine, keepsNodes: keepsNodes)
        }
        return .done
    }

    func rollBack(_ name: String, because why: String) async throws(OperatorError) -> Outcome {
        guard let member = record.member(name) else { return .unchanged }
        // The rollback is recorded already, and the member has not exited yet.
        if member.next != nil, member.next == member.lastGood {
            return try await stop([name])
        }
        try await changeMembers { $0.rollBack(member, why: why) }
        return try await stop([name]).afterChange
    }

    func finishRollout() async throws(OperatorError) -> Outcome {
        guard record.rollout != nil else { return .unchanged }
        try await changeMembers { $0.finishRollout() }
        return .done
    }

    func rolloutBinary() throws(OperatorError) -> PinnedBinary {
        guard let rollout = record.rollout else { return try appliedBinary() }
        return .init(program: rollout.program, sha256: rollout.sha256)
    }

    /// A rollout that neither changes the engine nor requests a restart keeps the binary, even if
    /// a newer one is installed (safety rule 35).
    private func targetBinary(for target: EtcdCluster) async throws(OperatorError) -> PinnedBinary {
        if let rollout = record.rollout, !target.spec.renewsProgram(of: rollout.target.spec) {
            return try rolloutBinary()
        }
        guard target.spec.renewsProgram(of: record.applied.spec) else { return try appliedBinary() }
        return try await executor.pinCurrentBinary(for: target.spec)
    }

    /// The binary that the members ran before the current rollout, if there is one.
    func appliedBinary() throws(OperatorError) -> PinnedBinary {
        let launches = record.staying.compactMap { $0.lastGood ?? $0.launch }
            .filter { $0.isEmbedded == record.applied.spec.isEmbedded }
        let rollout = record.rollout
        let changesBinary = rollout?.target.spec.renewsProgram(of: record.applied.spec) ?? false
        let launch = launches.last { !changesBinary || $0.sha256 != rollout?.sha256 }
        if let launch { return .init(program: launch.program, sha256: launch.sha256) }
        return try programs.pin(programs.path(for: record.applied.spec))
    }
}

extension Executor.Outcome {
    /// The record was changed, whether or not there was a process to stop.
    fileprivate var afterChange: Self { self == .unchanged ? .done : self }
}
