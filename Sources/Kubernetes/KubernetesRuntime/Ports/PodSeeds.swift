import Adapters
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import Synchronization

/// Has the seeds' agents build their data from a snapshot that another Pod holds.
struct PodSeeds: SeedBuilder, PodPort {
    let runtime: PodRuntime

    /// Upkeep has created the seeds' PVCs and Pods.
    func seed(
        _ members: [ClusterRecord.Member],
        from snapshot: Recovery.SourceSnapshot,
        _ users: SeedUsers?,
        token: String,
        in record: ClusterRecord
    ) async throws(OperatorError) {
        let targets = members.map { SnapshotHolder.member($0.name) }
        let digest: String
        if let restore = record.activity.recovery?.restore {
            digest = try await copyFetchedSnapshot(of: restore, to: targets, in: record)
        } else {
            let source =
                record.activity.recovery?.source.map { SnapshotHolder.member($0.survivor) } ?? .work
            digest = try await runtime.copySnapshot(snapshot.snapshot, from: source, to: targets)
        }
        let rootUsers = runtime.identity.withLock { $0.rootUsers }
        _ = try await members.concurrentMap { [self] member throws(OperatorError) in
            let new = NewMember(member, of: members, token: token, in: record)
            let order = SeedOrder(for: new, in: record, rootUsers: rootUsers, users: users)
            let command = MemberCommand.buildSeed(order: order, snapshot: snapshot, sha256: digest)
                .forAgent(of: agents[member.name].process.release, seeds: members, in: record)
            return try await send(command, to: member.name)
        }
    }

    /// The PVC stays, for the next attempt.
    func clearSeed(_ member: String) async throws(OperatorError) -> Bool {
        let record = try currentRecord()
        // Nothing is written to a seed that has no Pod.
        guard record.clusterWithSeed != nil else { return true }
        await agents.inspect(member, in: record)
        let known = agents[member]
        if known.evidence.report != nil {
            let order = MemberCommand.clearSeed(record: AgentRecord(record))
            return try await send(order, to: member).required(\.flag)
        }
        if known.evidence.readError == nil, known.evidence.claim?.isUnbound ?? true {
            return true
        }
        if known.absence.isTransient { return false }
        let claim = runtime.volumes.memberData.location(of: member)
        throw OperatorError(
            .control,
            "cannot reach \(member), a member of the new cluster: \(known.absence.message)",
            remedy: "fix that, or delete \(claim), which holds only a copy"
        )
    }

    /// A PVC whose agent has not confirmed that it is empty goes to the trash.
    func releaseSeed(_ member: String) async throws(OperatorError) -> Bool {
        let record = try currentRecord()
        await agents.inspect(member, in: record)
        let isEmpty = isReachable(member)
        if isEmpty, try await !clearSeed(member) { return false }
        var state = runtime.objectState(of: record)
        state.members[member] = try await runtime.readObjects(of: member, in: record)
        try await runtime.applier.pursue(.releaseSeed(member, isEmpty: isEmpty), in: state).check()
        return true
    }

    func copyFetchedSnapshot(
        of restore: PreparedRestore,
        to seeds: [SnapshotHolder],
        in record: ClusterRecord
    ) async throws(OperatorError) -> String {
        let path: String
        do throws(OperatorError) {
            if let fetched = fetchedPath(of: restore) {
                path = fetched
            } else {
                path = try await fetchAgain(restore, in: record)
            }
        } catch {
            // With this code, an automatic restore eventually falls back to the survivor.
            throw OperatorError(.process, "cannot read \(restore.source): \(error)")
        }
        return try await runtime.copySnapshot(path, from: .work, to: seeds)
    }

    private func fetchedPath(of restore: PreparedRestore) -> String? {
        let known = runtime.work.state
        guard known.isReachable, let found = known.report?.prepared, found.failure == nil,
            found.id == restore.id, found.backup == restore.backup,
            found.revision == restore.revision, found.hasHash == restore.hasHash
        else { return nil }
        return found.snapshot
    }

    /// The work PVC was replaced after the restore began. Only the recorded data may be restored
    /// (safety rule 2).
    private func fetchAgain(
        _ restore: PreparedRestore,
        in record: ClusterRecord
    ) async throws(OperatorError) -> String {
        var wanted = ClusterSpec.Restore()
        wanted.id = restore.id
        wanted.backup = "latest"
        if let declared = record.accepted.spec.restore, declared.id == restore.id {
            wanted = declared
        }
        let job = await runtime.addingSecretURL(to: .fetch(wanted))
        try await runtime.work.run(job) { await runtime.inspectWork(record) }
        if let path = fetchedPath(of: restore) { return path }
        throw OperatorError(
            .store,
            "the fetched snapshot was lost, and the store now yields another one",
            remedy: "change spec.restore.id to start over"
        )
    }
}
