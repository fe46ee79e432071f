import ClusterAPI
import ClusterModel

extension StepRun {
    /// The binary to run on a member's data.
    struct MemberBinary {
        /// As `BinaryStore` returned it.
        let reference: String
        /// Set when the installed binary replaces a pinned one.
        var replacement: Replacement?
    }

    struct Replacement {
        let pinned: PinnedBinary
        /// For the event.
        let message: String
    }

    /// The pinned binary of a member configuration. If that is lost, the installed binary is pinned
    /// instead, provided that a rollout to it would be accepted. So it is for one below the floor.
    func binary(for name: String, _ launch: MemberLaunchConfig) async throws(OperatorError)
        -> MemberBinary
    {
        let own = PinnedBinary(program: launch.program, sha256: launch.sha256)
        if launch.isEmbedded, await programs.release(of: own)?.isBelowFloor == true {
            let why = "its binary is of a release before \(MemberRelease.floor)"
            return try replacement(programs.currentPath(insteadOf: own), for: name, because: why)
        }
        let lost: OperatorError
        do throws(OperatorError) {
            return MemberBinary(reference: try programs.path(of: launch, in: record))
        } catch {
            guard error.code == .binaryMissing else { throw error }
            lost = error
        }
        // An embedded member's version comes from its flags, whichever binary it runs.
        let versions = launch.isEmbedded ? [] : try await dataVersions(of: name)
        // A stopped cluster cannot roll out an edit that names a usable binary, so try that too.
        let specs = [record.spec(behind: launch), record.accepted.spec]
        var obstacle = "the spec names another engine"
        for spec in specs where spec.isEmbedded == launch.isEmbedded {
            do throws(OperatorError) {
                if let problem = try await executor.engineProblem(of: spec, beside: versions) {
                    obstacle = problem.message
                    continue
                }
            } catch {
                obstacle = error.description
                continue
            }
            let why = "\(lost.place) is missing or corrupt"
            return try replacement(programs.path(for: spec), for: name, because: why)
        }
        throw OperatorError(
            .binaryMissing,
            "the pinned binary is missing or corrupt, and the installed one cannot replace it "
                + "(\(obstacle))",
            at: lost.place,
            remedy: "install the version that \(name) last ran, or put the binary with SHA-256 "
                + "\(launch.sha256) at this path"
        )
    }

    private func replacement(_ source: String, for name: String, because why: String)
        throws(OperatorError) -> MemberBinary
    {
        let pinned = try programs.pin(source)
        let message = "started \(name) with \(source), because \(why)"
        return MemberBinary(
            reference: try programs.path(of: pinned, from: source),
            replacement: Replacement(pinned: pinned, message: message)
        )
    }

    /// A rollback has returned the member to 0.6.0, which refuses data that the failed start has
    /// converted. The member keeps its old settings, and gets the operator's program.
    ///
    /// - Returns: Nil if that is not the case.
    func renewProgramForData(of member: ClusterRecord.Member) async throws(OperatorError)
        -> Outcome?
    {
        guard seen.member(member.name)?.exits.last?.cause.saysDataIsConverted == true,
            member.next == nil, member.lastGood == nil, let launch = member.launch
        else { return nil }
        let source = programs.currentPath(
            insteadOf: .init(program: launch.program, sha256: launch.sha256)
        )
        let current = try programs.pin(source)
        guard current.sha256 != launch.sha256 else { return nil }
        try await changeMembers { $0.replaceBinary(launch.sha256, with: current, of: member.name) }
        return .replacedBinary("\(member.name) keeps \(source), because its data is converted")
    }

    /// On one machine the installed program builds the seeds, and 0.6.0 cannot read its format.
    func renewProgram(ofSeedsIn next: inout ClusterRecord) async throws(OperatorError) {
        for member in next.members {
            guard let launch = member.launch, launch.isEmbedded else { continue }
            let own = PinnedBinary(program: launch.program, sha256: launch.sha256)
            guard await programs.release(of: own)?.isBefore(EtcdVersion(0, 7)) == true else {
                continue
            }
            next.replaceBinary(
                own.sha256,
                with: try programs.pin(programs.embeddedPath),
                of: member.name
            )
        }
    }

    /// The record comes first, or upkeep would create the same Pod again.
    func renewPod(of name: String) async throws(OperatorError) -> Outcome {
        guard let launch = record.member(name)?.launch else { return .unchanged }
        let old = PinnedBinary(program: launch.program, sha256: launch.sha256)
        let current = try programs.pin(programs.currentPath(insteadOf: old))
        try await changeMembers { $0.replaceBinary(old.sha256, with: current, of: name) }
        _ = try await stop([name])
        return .changed(from: old.program, to: current.program)
    }

    /// The etcd versions that the members last reported, or else the one in the member's database.
    private func dataVersions(of name: String) async throws(OperatorError) -> [EtcdVersion] {
        // The status may be lost or damaged without harm.
        let status = try? await records.status()
        let reported = status?.memberVersions ?? []
        guard reported.isEmpty else { return reported }
        return try await memberData.clusterVersion(in: name).map { [$0] } ?? []
    }
}

extension ClusterRecord {
    /// Replaces a lost binary in one member's configurations. Other members may still be running
    /// it, and switch at their own next start. A rollout to it switches too, or it would never end.
    mutating func replaceBinary(_ lost: String, with pinned: PinnedBinary, of name: String) {
        func replaced(_ launch: MemberLaunchConfig?) -> MemberLaunchConfig? {
            guard var changed = launch, changed.sha256 == lost else { return launch }
            changed.program = pinned.program
            changed.sha256 = pinned.sha256
            return changed
        }
        update(name) { member in
            member.launch = replaced(member.launch)
            member.next = replaced(member.next)
            member.lastGood = replaced(member.lastGood)
        }
        guard rollout?.sha256 == lost else { return }
        rollout?.program = pinned.program
        rollout?.sha256 = pinned.sha256
    }
}
