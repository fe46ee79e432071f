import ClusterAPI
import ClusterModel

extension StepRun {
    func start(_ name: String, _ state: InitialState) async throws(OperatorError) -> Outcome {
        let process = await runtime.observe(name)
        if case .running = process.state { return .unchanged }
        let joins = record.member(name).map { !$0.isVoter && !$0.launched } ?? false
        let recorded = record.member(name)?.launch
        if joins, let notYet = try await prepareJoin(name) { return notYet }
        guard let member = record.member(name), let launch = member.next ?? member.launch else {
            let what = "cannot start \(name): no recorded configuration"
            throw OperatorError(.state, what, at: storage.location)
        }
        if let renewed = try await renewProgramForData(of: member) { return renewed }
        // The data may have changed since it was observed.
        let found = await volumes.state(of: name, in: record)
        try await memberData.checkUnused(name)
        let isAsPlanned =
            switch (state, found) {
            case (.existing, .intact), (.new, .empty), (.new, .gone): true
            // A new learner has no data yet.
            case (.existing, .empty), (.existing, .gone): joins
            default: false
            }
        guard isAsPlanned else {
            throw OperatorError(
                .foreign,
                "cannot start \(name): its directory changed after the start was planned "
                    + "(\(found))",
                at: memberData.location(of: name)
            )
        }
        if let pending = try await provide(for: member, launch) {
            // The runtime prepares the member's Pod from the saved configuration.
            if member.launch != recorded { try await changeMembers { _ in } }
            return .notYet(pending)
        }
        try await memberData.stamp(name, in: record)
        let executable = try await binary(for: name, launch)
        if found == .intact, !launch.isEmbedded {
            try await memberData.verifyWAL(of: name, binary: executable.reference, in: record)
        }
        if let pinned = executable.replacement?.pinned {
            try await changeMembers {
                $0.replaceBinary(launch.sha256, with: pinned, of: name)
            }
        }
        if member.next != nil {
            try await changeMembers { $0.update(name) { $0.takeNextLaunch() } }
        }
        // `prepareJoin` set the configuration in memory only: this saves it and updates the copies.
        if joins { try await changeMembers { _ in } }
        // From here on data may exist, so a crash before the start looks like lost data.
        if joins || state == .new {
            try await change { $0.update(name) { $0.launched = true } }
        }
        let started = try await runtime.start(
            member,
            binary: executable.reference,
            arguments: launch.arguments,
            as: state
        )
        if let message = executable.replacement?.message { return .replacedBinary(message) }
        return .changed(from: "no process", to: started)
    }

    /// Prepares everything that a start needs. Returns what it has to wait for; nil if it can
    /// proceed.
    private func provide(for member: ClusterRecord.Member, _ launch: MemberLaunchConfig)
        async throws(OperatorError) -> String?
    {
        if let pending = try await runtime.provide(for: member) { return pending }
        guard launch.tls != nil, let certificates = executor.certificates else { return nil }
        return try await certificates.provide(
            for: member,
            in: record,
            at: clocks.wallNow()
        )
    }

    /// Configures a new learner with the current member list.
    ///
    /// - Returns: Why it cannot start yet; nil if it can.
    private func prepareJoin(_ name: String) async throws(OperatorError) -> Outcome? {
        guard let member = record.member(name) else { return nil }
        let list: MemberList
        do throws(MemberError) {
            list = try await confirmed(by: seen.healthyVoters(record)).list
        } catch  where error.kind == .notYet {
            return .notYet(error.description)
        } catch {
            throw OperatorError(.member, error.description)
        }
        guard list.entry(member.id) != nil else {
            return .notYet("\(name) is not in the member list")
        }
        let view = ClusterView(record, seen)
        let pinned = try view.joinsWithRollout ? rolloutBinary() : appliedBinary()
        let spec = view.specForNewMembers
        let launch = MemberLaunchConfig(
            program: pinned.program,
            sha256: pinned.sha256,
            arguments: MemberFlags(record: record, spec: spec).arguments(member, joining: list),
            spec: spec,
            trustHash: seen.trustHash
        )
        record.update(name) { $0.launch = launch }
        return nil
    }

    func resetFailedStart(of name: String) async throws(OperatorError) -> Outcome {
        guard await volumes.state(of: name, in: record) == .empty else { return .unchanged }
        try await memberData.checkUnused(name)
        try await change { $0.update(name) { $0.launched = false } }
        return .done
    }

    func stop(
        _ names: [String],
        gracePeriod: Duration = .seconds(10)
    ) async throws(OperatorError) -> Outcome {
        var signaled: [String] = []
        for name in names {
            guard let what = try await runtime.stop(name, gracePeriod: gracePeriod) else {
                continue
            }
            signaled.append("\(name): \(what)")
        }
        if signaled.isEmpty { return .unchanged }
        return .changed(from: signaled.joined(separator: "; "), to: "stop signal sent")
    }
}
