import BackupJobs
import ClusterAPI
import Controller
import EtcdClient
import EtcdProto
import FoundationEssentials
import Raft
import SimulationKit

extension SimulatedMembers: JobMembers {
    func lookPatiently(at urls: [String]) async -> [MemberProbeResult] { await look(at: urls) }

    func connect(to url: String) -> any JobClient { SimulatedJobClient(members: self, url: url) }

    func connectForRestore(to url: String) -> any JobClient { connect(to: url) }
}

/// A backup job's connection to one simulated member.
private struct SimulatedJobClient: JobClient {
    let members: SimulatedMembers
    let url: String

    private var world: OperatorWorld { members.world }

    /// The member, once it has applied all committed entries.
    private func current() async throws(MemberError) -> Replica {
        try await members.mutate(url, isAside: true, isRead: true) { leader throws(MemberError) in
            let replica = try members.voter(url)
            _ = try world.currentRevision(of: replica, following: leader)
            return replica
        }
    }

    func readSnapshot(
        _ content: SnapshotContent,
        _ receive: (SnapshotPiece) async -> Bool
    ) async throws(MemberError) {
        while content != .users, let until = world.site?.delaysBackupsUntil, until > world.stage.now
        {
            let sender = try members.voter(url)
            await world.sleep(min(until - world.stage.now, 1_000_000))
            guard try members.voter(url) === sender else {
                throw MemberError(.unclear, "the member restarted during the snapshot")
            }
        }
        // The preceding probe was a linearizable read.
        let replica = try await current()
        world.site?.world.history.observe(replica)
        let snapshot = SimulatedSnapshot(replica.commands())
        // Half of the snapshots are plain, like those of upstream etcd.
        guard content == .described, snapshot.commands.count.isMultiple(of: 2) else {
            _ = await receive(SnapshotPiece(bytes: snapshot.streamed, left: 0))
            return
        }
        _ = await receive(SnapshotPiece(bytes: snapshot.bytes, left: 0, facts: snapshot.facts))
        // The cluster may change before the snapshot is confirmed.
        await world.delay()
    }

    func watch(
        from revision: Int64,
        inFragments: Bool,
        _ receive: ([WatchResponse]) async -> Bool
    ) async throws(MemberError) {
        let replica = try members.voter(url)
        if let compacted = world.site?.external?.present.compacted, revision < compacted {
            world.stage.count(.externalWatchCompacted)
            var response = WatchResponse()
            (response.header.clusterID, response.compactRevision) = (replica.clusterID, compacted)
            _ = await receive([response])
            return
        }
        var story = Replica.AppliedState()
        var position = 0
        while !Task.isCancelled, try members.voter(url) === replica {
            world.site?.world.history.observe(replica)
            var response = WatchResponse()
            response.header.clusterID = replica.clusterID
            for command in replica.commands(after: position) {
                position += 1
                story.apply(command)
                guard story.revision >= revision else { continue }
                if case .begin = command { response.compactRevision = story.revision }
                if let event = EtcdProto.Event(command, at: story.revision) {
                    response.events.append(event)
                }
            }
            if !response.events.isEmpty || response.compactRevision != 0 {
                guard await receive([response]) else { return }
            }
            await world.sleep(1_000_000)
        }
    }

    /// Returns the count, a page of pairs, or all keys from the first on, which the jobs use.
    func range(_ request: RangeRequest) async throws(MemberError) -> RangeResponse {
        let replica = try await current()
        var response = RangeResponse()
        response.header.revision = replica.story.revision
        response.header.raftTerm = replica.term.rawValue
        let start = String(decoding: request.key, as: UTF8.self)
        let end = String(decoding: request.rangeEnd, as: UTF8.self)
        response.count = Int64(replica.story.store.keys.count { $0 >= start && $0 < end })
        if request.countOnly { return response }
        guard request.keysOnly else {
            let commands = replica.commands()
            let then = SimulatedSnapshot(commands).upTo(request.revision)
            for case .begin in commands.dropFirst(then.commands.count) {
                throw MemberError(.unclear, "a restore has compacted the revision")
            }
            let span = KeySpan(key: Array(request.key), rangeEnd: Array(request.rangeEnd))
            let pairs = then.pairs.filter { span.contains($0.key) }
            response.kvs = Array(pairs.prefix(Int(request.limit)))
            response.more = response.kvs.count < pairs.count
            return response
        }
        let keys = SimulatedSnapshot(replica.commands()).creations.filter { $0.key >= start }
        // Short pages make the caller ask for more.
        response.kvs = keys.prefix(min(3, Int(request.limit))).map { key, revision in
            var found = KeyValue()
            (found.key, found.createRevision) = (Data(key.utf8), revision)
            return found
        }
        response.more = response.kvs.count < keys.count
        return response
    }

    /// Each operation gets a revision of its own.
    func txn(_ request: TxnRequest) async throws(MemberError) -> TxnResponse {
        try await members.mutate(url, isAside: true) { leader throws(MemberError) in
            let revisions = SimulatedSnapshot(leader.commands()).modRevisions
            var response = TxnResponse()
            response.succeeded = request.compare.allSatisfy { compare in
                revisions[String(decoding: compare.key, as: UTF8.self)] ?? 0 == compare.modRevision
            }
            for operation in request.success where response.succeeded {
                let command = Command(operation)
                world.site?.rewinds(command)
                try world.commit(command, on: leader)
            }
            return response
        }
    }

    func timeToLive(of lease: Int64) async throws(MemberError) -> LeaseTimeToLiveResponse {
        fatalError("simulated keys have no leases")
    }

    /// Simulated leases have no keys, so a rewind ignores them.
    func leases() async throws(MemberError) -> [Int64] { [] }

    func keys(of lease: Int64) async throws(MemberError) -> [[UInt8]] { [] }

    func revoke(_ lease: Int64) async throws(MemberError) {
        fatalError("a rewind revoked a lease without keys")
    }

    func authRevision() async -> UInt64? { try? await current().story.auth.revision }

    func close() async {}
}

extension EtcdProto.Event {
    init?(_ command: Command, at revision: Int64) {
        self.init()
        kv.modRevision = revision
        switch command {
        case .put(let key, let value): (kv.key, kv.value) = (Data(key.utf8), Data(value.utf8))
        case .delete(let key): (type, kv.key) = (.delete, Data(key.utf8))
        default: return nil
        }
    }
}

extension Command {
    fileprivate init(_ operation: RequestOp) {
        func text(_ data: Data) -> String { String(decoding: data, as: UTF8.self) }
        if case .requestPut(let put) = operation.request {
            self = .put(key: text(put.key), value: text(put.value))
        } else {
            self = .delete(key: text(operation.requestDeleteRange.key))
        }
    }
}
