import AgentProtocol
import ClusterAPI
package import Controller
import KubernetesAPI
package import Planning
import Synchronization

/// A recovery: the survivor's agent makes a snapshot, and the seeds' agents restore it.
extension PodRuntime {
    package func seedAbsences(of record: ClusterRecord) async -> [String: UnavailableReason] {
        let seeds = record.clusterWithSeed == nil ? [] : record.seedNames
        await withTaskGroup(of: Void.self) { group in
            for seed in seeds { group.addTask { await self.agents.inspect(seed, in: record) } }
        }
        var absences: [String: UnavailableReason] = [:]
        for seed in seeds { absences[seed] = absence(ofSeed: seed) }
        if seeds.count > 1, let report = agents[seeds[0]].evidence.report,
            report.buildsSeedsTogether != true
        {
            let message = "the members' image is too old to build several members at once"
            absences[seeds[1]] = UnavailableReason(message, isTransient: false)
        }
        return absences
    }

    private func absence(ofSeed seed: String) -> UnavailableReason? {
        if isReachable(seed) { return nil }
        let known = agents[seed]
        var absence = UnavailableReason(
            "\(seed), a member of the new cluster: \(known.absence.message)",
            isTransient: known.absence.isTransient,
            cause: known.absence.cause == .podCannotRun ? .podCannotRun : nil
        )
        if known.evidence.lacksRoom { absence.cause = .noRoom }
        absence.awaits = known.absence.awaits
        if absence.isTransient || absence.cause == .noRoom && absence.awaits == .node {
            return absence
        }
        let (claim, place) = (known.evidence.claim, location(of: seed))
        if claim?.isTrashed == true {
            absence.message +=
                "; delete \(place) if you do not need the earlier member's data in it"
        } else if claim?.isUnbound == false {
            absence.message += "; fix that, or delete \(place), which holds only a copy"
        } else {
            absence.message += "; it needs room for one more Pod and PVC"
        }
        return absence
    }

    package func checkSpaceToSalvage(_ member: String) async throws(OperatorError) {
        try await send(.checkSpaceToSalvage, to: member)
    }

    package func salvage(
        _ member: String,
        etcd: String?
    ) async throws(OperatorError) -> Recovery.SourceSnapshot {
        // The agent uses the etcd of its own Pod, if that has one.
        try await send(.salvage, to: member).required(\.salvaged)
    }

    /// Upkeep has created the seeds' PVCs and Pods.
    package func seed(
        _ members: [ClusterRecord.Member],
        from snapshot: Recovery.SourceSnapshot,
        _ users: SeedUsers?,
        token: String,
        in record: ClusterRecord
    ) async throws(OperatorError) {
        if snapshot.revokesLeases == true { try checkCanRevokeLeases(members) }
        let targets = members.map { SnapshotHolder.member($0.name) }
        let digest: String
        if let restore = record.activity.recovery?.restore {
            digest = try await copyFetchedSnapshot(of: restore, to: targets, in: record)
        } else {
            let source =
                record.activity.recovery?.source.map { SnapshotHolder.member($0.survivor) } ?? .work
            digest = try await copySnapshot(snapshot.snapshot, from: source, to: targets)
        }
        var sent = record
        // Older agents keep the data's authentication in a restore that has not begun, and in a
        // cluster without TLS.
        switch record.restoredAuth(of: members[0]) {
        case .disabled where record.activity.recovery == nil:
            sent.accepted.spec.auth.enabled = false
        case .managed where !record.applied.spec.tls.isEnabled: sent.applied.spec.tls.mode = .auto
        default: break
        }
        let rootUsers = identity.withLock { $0.rootUsers }
        var (data, written) = (snapshot, users)
        // All seeds must have the same users, so write none if any agent is too old to.
        if members.contains(where: { agents[$0.name].evidence.report?.writesUsers != true }) {
            let isRestore =
                record.activity.recovery == nil || record.activity.recovery?.restore != nil
            let names = users?.usersToLeaveOut(ofOldData: isRestore) ?? []
            (data.deletedUsers, written) = (names.isEmpty ? nil : names, nil)
        }
        _ = try await members.concurrentMap {
            [self, sent, data, written] member throws(OperatorError) in
            let order = MemberCommand.seed(
                member: member,
                snapshot: data,
                sha256: digest,
                token: token,
                record: sent,
                rootUsers: rootUsers,
                cluster: members.count > 1 ? members : nil,
                users: written
            )
            let result = try await send(order, to: member.name)
            // Each seed would otherwise start as a cluster of its own.
            guard members.count == 1 || result.flag == true else {
                throw OperatorError(
                    .refused,
                    "the agent of \(member.name) ignored the other members"
                )
            }
        }
    }

    /// An older agent would ignore the request, and keep the leases.
    func checkCanRevokeLeases(_ seeds: [ClusterRecord.Member]) throws(OperatorError) {
        for seed in seeds {
            guard let report = agents[seed.name].evidence.report else {
                throw OperatorError(.control, "the agent of \(seed.name) is unreachable")
            }
            if report.revokesLeases == true { continue }
            throw OperatorError(
                .refused,
                "the image of \(seed.name) is too old to revoke leases",
                remedy: "set spec.healing.leases to Keep until the members are updated"
            )
        }
    }

    package func retireOldMembers(of record: ClusterRecord) async throws(OperatorError) {
        for name in record.activity.recovery?.retiring ?? [] {
            // A replaced member's data stays in place until the safety backup is made from it.
            if !record.replacedMemberNames.contains(name) { await retire(name, as: record) }
            _ = try await moveToTrash(name, in: record)
        }
    }

    /// A failure is no reason to wait: no member is ever started on a trashed PVC.
    func retire(_ member: String, as record: ClusterRecord) async {
        await agents.inspect(member, in: record)
        guard isReachable(member) else { return }
        do throws(OperatorError) {
            try await send(.retire(record: record), to: member)
        } catch {
            context.warn("cannot mark an old member's data as retired", error)
        }
    }

    /// Skips unreachable volumes: their temporary files take space, but are cleared before any
    /// reuse.
    package func clearRecoveryWork() async throws(OperatorError) -> Bool {
        var isClear = true
        for member in try currentRecord().members {
            guard agents[member.name].evidence.report?.volume.state == .intact else { continue }
            let result = try await send(.clearRecoveryWork, to: member.name)
            if try !result.required(\.flag) { isClear = false }
        }
        return isClear
    }

    /// The PVC stays, for the next attempt.
    package func clearSeed(_ member: String) async throws(OperatorError) -> Bool {
        let record = try currentRecord()
        // Nothing is written to a seed that has no Pod.
        guard record.clusterWithSeed != nil else { return true }
        await agents.inspect(member, in: record)
        let known = agents[member]
        if known.evidence.report != nil {
            return try await send(.clearSeed(record: record), to: member).required(\.flag)
        }
        if known.evidence.readError == nil, known.evidence.claim?.isUnbound ?? true {
            return true
        }
        if known.absence.isTransient { return false }
        throw OperatorError(
            .control,
            "cannot reach \(member), a member of the new cluster: \(known.absence.message)",
            remedy: "fix that, or delete \(location(of: member)), which holds only a copy"
        )
    }

    /// A PVC whose agent has not confirmed that it is empty goes to the trash.
    package func releaseSeed(_ member: String) async throws(OperatorError) -> Bool {
        let record = try currentRecord()
        await agents.inspect(member, in: record)
        let isEmpty = isReachable(member)
        if isEmpty, try await !clearSeed(member) { return false }
        var state = objectState(of: record)
        state.members[member] = try await readObjects(of: member, in: record)
        try await applier.pursue(.releaseSeed(member, isEmpty: isEmpty), in: state).check()
        return true
    }
}
