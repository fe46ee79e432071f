import Adapters
import Backup
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdClient
import ProcessesAndFiles

/// The member that a backup is taken from.
struct BackupSource: Sendable {
    let member: String
    let url: String
    let version: String
    let dbSize: Int64
    /// The URLs of the voters that were probed.
    let candidates: [String]
    /// The other serving voters, whose hashes can be compared with this member's.
    private let witnesses: [(name: String, url: String)]

    /// Chooses the least loaded member: a serving voter, and the leader only if no follower
    /// qualifies. Never chooses a member suspected of corruption (safety rule 19).
    ///
    /// - Parameter avoided: The URL of a member that may hang. It is probed only if no other
    ///   qualifies, because that would take several timeouts.
    static func choose(
        of record: ClusterRecord,
        avoiding avoided: String? = nil,
        _ members: any JobMembers
    ) async throws(OperatorError) -> BackupSource {
        let voters = record.voters.filter { $0.departure == nil }
        let others = voters.filter { $0.clientURL != avoided }
        // A lasting failure recurs below.
        if others.count < voters.count, !others.isEmpty,
            let source = try? await choose(among: others, of: record, members)
        {
            return source
        }
        return try await choose(among: voters, of: record, members)
    }

    private static func choose(
        among voters: [ClusterRecord.Member],
        of record: ClusterRecord,
        _ members: any JobMembers
    ) async throws(OperatorError) -> BackupSource {
        let results = await members.lookPatiently(at: voters.map(\.clientURL))
        let alarms = results.flatMap(\.alarms).filter { $0.kind == .corrupt }.map(\.memberID)
        let serving = zip(voters, results).filter { voter, result in
            result.probe.isServing && result.probe.clusterID == record.clusterID
                && !alarms.contains(voter.id ?? "")
        }
        guard alarms.isEmpty || VoterSet.isMajority(serving.count, of: record.voters.count) else {
            throw OperatorError(
                .refused,
                "cannot take a snapshot: a CORRUPT alarm is active, and no majority of voters is "
                    + "healthy and free of the alarm",
                remedy: "see `\(cliName) describe \(record.cluster.argument)`"
            )
        }
        let followers = serving.filter { $0.1.probe.leaderID != $0.1.probe.memberID }
        let newest = HashComparison.revision(among: serving.compactMap(\.1.probe.revision)) ?? 0
        var chosen: (ClusterRecord.Member, MemberProbeResult)?
        for (voter, result) in followers.reversed() + serving where chosen == nil {
            // Skip a member that stopped applying writes: the others would confirm its stale
            // snapshot.
            let url = voter.clientURL
            let reached = try? await members.revision(of: url, result.probe, expecting: newest)
            if let reached, reached >= newest { chosen = (voter, result) }
        }
        guard let (voter, result) = chosen else {
            let denial = results.first { $0.probe.verdict == .denied }
            let cause = denial.map { ": \($0.probe.message)" } ?? ""
            throw OperatorError(.member, "no member of \(record.cluster) is healthy\(cause)")
        }
        return BackupSource(
            member: voter.name,
            url: voter.clientURL,
            version: result.probe.version ?? "",
            dbSize: result.probe.dbSize ?? 0,
            candidates: voters.map(\.clientURL),
            witnesses: serving.filter { $0.0.name != voter.name }.map {
                ($0.0.name, $0.0.clientURL)
            }
        )
    }

    /// Compares the snapshot's hash with the source member's, and that with another voter's.
    /// Returns that voter's name; nil if no comparison was possible, such as with a single member
    /// or after a compaction.
    func confirm(
        _ copy: SnapshotFacts,
        _ members: any JobMembers
    ) async throws(OperatorError) -> String? {
        let revision = copy.hashRevision
        let own: HashComparison.Answer
        let firstAnswer: HashComparison.Answer?
        do throws(MemberError) {
            (own, firstAnswer) = try await concurrently { () throws(MemberError) in
                try await members.hash(at: revision, of: url)
            } and: {
                await witnessHash(at: revision, of: witnesses.first?.url, members)
            }
        } catch {
            return nil
        }
        // The member may have compacted since the snapshot.
        guard own.compactRevision != copy.compactRevision || own.hash == copy.hash else {
            throw OperatorError(
                .refused,
                "the snapshot of \(member) does not match the member's own hash at "
                    + "revision \(revision)"
            )
        }
        for (index, witness) in witnesses.enumerated() {
            var answer = firstAnswer
            if index > 0 { answer = await witnessHash(at: revision, of: witness.url, members) }
            // If this voter has no comparable hash, try the next.
            guard let other = answer, other.compactRevision == own.compactRevision else { continue }
            guard other.hash == own.hash else {
                throw OperatorError(
                    .refused,
                    "cannot confirm the snapshot of \(member): \(witness.name) has a different "
                        + "hash at revision \(revision)"
                )
            }
            return witness.name
        }
        return nil
    }

    /// Nil if there is no such member, or it does not answer.
    private func witnessHash(
        at revision: Int64,
        of url: String?,
        _ members: any JobMembers
    ) async -> HashComparison.Answer? {
        guard let url else { return nil }
        return try? await members.hash(at: revision, of: url)
    }

    /// Writes the member's snapshot to a file, and verifies its checksum.
    func copy(
        _ content: SnapshotContent = .plain,
        to file: any DiskFile,
        _ members: any JobMembers,
        progress: (_ done: Int64, _ total: Int64) async -> Void
    ) async throws(OperatorError) {
        _ = try await read(content, members, progress: progress) {
            piece,
            offset throws(DiskError) in
            try file.writePaced(piece.bytes, at: offset)
        }
    }

    /// Passes on the member's snapshot file piece by piece, always with its checksum at the end.
    /// Throws if it turns out to be damaged.
    func read(
        _ content: SnapshotContent,
        _ members: any JobMembers,
        progress: (_ done: Int64, _ total: Int64) async -> Void,
        _ receive: (SnapshotPiece, _ offset: Int64) throws(DiskError) -> Void
    ) async throws(OperatorError) -> ObjectFile.FileDigest {
        let hash = SnapshotHash()
        var size: Int64 = 0
        var facts: SnapshotFacts?
        let client = members.connect(to: url)
        var failure: OperatorError?
        do throws(MemberError) {
            try await client.readSnapshot(content) { piece in
                hash.add(piece.bytes)
                do throws(DiskError) {
                    try receive(piece, size)
                } catch {
                    failure = OperatorError(state: error)
                    return false
                }
                size += Int64(piece.bytes.count)
                facts = piece.facts
                await progress(size, size + piece.left)
                return true
            }
        } catch {
            failure = OperatorError(.member, "cannot get a snapshot from \(member): \(error)")
        }
        await client.close()
        if let failure { throw failure }
        if facts != nil {
            let trailer = SnapshotPiece(bytes: hash.addTrailer(), left: 0, facts: facts)
            try onDisk { () throws(DiskError) in try receive(trailer, size) }
            size += Int64(trailer.bytes.count)
        }
        let (sha256, hasTrailer) = hash.finish()
        guard hasTrailer else {
            throw OperatorError(
                .member,
                "the snapshot from \(member) (\(size) bytes) does not match its checksum"
            )
        }
        return ObjectFile.FileDigest(size: size, sha256: sha256)
    }
}
