import EtcdProto
import Keyspace
import Raft
import SimulationKit

/// Checks that leases never expire early, do expire eventually, take exactly their keys with them,
/// and are equal on all members.
///
/// Leases and their keys are derived from the committed log alone, and times are the simulation's
/// true time. Each leader counts by its own clock, so a TTL must last, from when its request was
/// sent, at least as long as on the fastest clock. A new leader restarts the full TTL, or the
/// checkpointed remainder, which the fastest clock may have measured.
struct LeaseChecker {
    static let earlyName = "leases never end early"
    static let lateName = "leases do not live for ever"
    static let wholeName = "leases end whole"
    static let equalName = "equal leases"
    static let foundName = "leases are found while they live"
    static let replacedName = "a replaced leader does not go on renewing"

    struct Server: Hashable {
        let machine: Int
        let term: Term
    }

    /// A TTL that a grant or renewal returned to a client.
    private struct PromisedTTL {
        let sent: Int
        let ttl: Int64
    }

    private struct RecordedRevocation {
        /// The leader that expired the lease; nil if a client revoked it.
        let by: Server?
        /// When the leader appended the revocation.
        let decided: Int
        /// When that leader became the primary lessor.
        let promoted: Int
        /// When the revocation was first applied on any member.
        let applied: Int
    }

    private struct TrackedLease {
        let ttl: Int64
        let granted: Int
        var promises: [PromisedTTL] = []
        var end: RecordedRevocation?
    }

    private var leases: [Int64: TrackedLease] = [:]
    /// The IDs of the live leases, sorted.
    private(set) var living: [Int64] = []
    /// The lease of each attached key.
    private var attached: [[UInt8]: Int64] = [:]
    /// The digest of all leases and their keys at each index.
    private var digests: [UInt64] = [0]
    private var promotions: [(server: Server, at: Int)] = []
    /// For each index and term, the machine that first appended the entry, and when. An index has
    /// several if earlier entries there were overwritten.
    private var appended: [[(server: Server, at: Int)]] = [[]]
    private var committedTerm = Term.zero

    // MARK: The log

    /// Records entries that a machine appended. The first to have an entry is the leader of its
    /// term.
    mutating func appended(_ entries: [Entry], on machine: Int, at time: Int) {
        for entry in entries {
            let index = Int(entry.index.rawValue)
            while appended.count <= index { appended.append([]) }
            if appended[index].contains(where: { $0.server.term == entry.term }) { continue }
            appended[index].append((Server(machine: machine, term: entry.term), time))
        }
    }

    /// Records that a leader has applied the first entry of its term.
    mutating func promoted(_ server: Server, at time: Int) {
        if !promotions.contains(where: { $0.server == server }) {
            promotions.append((server, time))
        }
    }

    /// Records a newly committed entry. `isClients` is true if a client requested it.
    mutating func note(
        _ entry: Entry,
        _ step: ReferenceHistory.Step?,
        isClients: Bool,
        at time: Int,
        fastestClock: Int
    ) -> Violation? {
        committedTerm = max(committedTerm, entry.term)
        var violation: Violation?
        if let step {
            violation = note(step, entry, isClients, time, fastestClock)
            for change in step.outcome.changes { attach(change) }
        }
        let isChanged =
            step.map {
                !$0.outcome.changes.isEmpty || $0.request.hasLeaseGrant || $0.request.hasLeaseRevoke
            } ?? false
        let last = digests[digests.count - 1]
        digests.append(isChanged ? digest : last)
        return violation
    }

    private mutating func note(
        _ step: ReferenceHistory.Step,
        _ entry: Entry,
        _ isClients: Bool,
        _ time: Int,
        _ fastestClock: Int
    ) -> Violation? {
        if step.request.hasLeaseGrant {
            let id = step.request.leaseGrant.id
            guard case .leaseGrant(let response)? = step.outcome.response else {
                return living.contains(id)
                    ? nil : Violation(Self.wholeName, "grant of new lease \(id) failed")
            }
            if living.contains(id) {
                return Violation(Self.wholeName, "lease \(id) was granted twice")
            }
            leases[id] = TrackedLease(ttl: response.ttl, granted: time)
            living.insert(id, at: living.firstIndex { $0 > id } ?? living.count)
        }
        if step.request.hasPut, step.request.put.lease != 0 {
            let isLiving = living.contains(step.request.put.lease)
            guard isLiving == (step.outcome.error == nil) else {
                let what = isLiving ? "failed with live" : "succeeded with missing"
                return Violation(Self.wholeName, "put \(what) lease \(step.request.put.lease)")
            }
        }
        if step.request.hasLeaseRevoke {
            return end(step, entry, isClients, time, fastestClock)
        }
        return nil
    }

    /// Checks that a revocation deletes all of the lease's keys in one revision, and is not early.
    private mutating func end(
        _ step: ReferenceHistory.Step,
        _ entry: Entry,
        _ isClients: Bool,
        _ time: Int,
        _ fastestClock: Int
    ) -> Violation? {
        let id = step.request.leaseRevoke.id
        let isLiving = living.contains(id)
        guard isLiving == (step.outcome.error == nil) else {
            let what = isLiving ? "failed for live" : "succeeded for missing"
            return Violation(Self.wholeName, "revoke \(what) lease \(id)")
        }
        guard isLiving else { return nil }
        living.removeAll { $0 == id }
        let gone = step.outcome.changes.filter(\.isTombstone).compactMap { change in
            Record(change.record).map { Array($0.key) }
        }
        let revisions = step.outcome.changes.map(\.revision.main)
        guard gone == keys(of: id), gone.count == step.outcome.changes.count,
            revisions.allSatisfy({ $0 == revisions[0] })
        else {
            return Violation(
                Self.wholeName,
                "revoking lease \(id) did not delete exactly its keys in one revision"
                    + " (\(gone.count) deleted)"
            )
        }
        let index = Int(entry.index.rawValue)
        let origins = index < appended.count ? appended[index] : []
        let origin = origins.first { $0.server.term == entry.term }
        let promotion = origin.flatMap { origin in
            promotions.first { $0.server == origin.server }
        }
        guard isClients || promotion != nil else {
            return Violation(
                Self.earlyName,
                "lease \(id) was expired by a member that was not the primary lessor"
            )
        }
        leases[id]?.end = RecordedRevocation(
            by: isClients ? nil : origin?.server,
            decided: origin?.at ?? time,
            promoted: promotion?.at ?? 0,
            applied: time
        )
        for promise in leases[id]?.promises ?? [] {
            if let found = check(promise, of: id, fastestClock) { return found }
        }
        return nil
    }

    private func keys(of id: Int64) -> [[UInt8]] {
        attached.filter { $0.value == id }.map(\.key).sorted { $0.lexicographicallyPrecedes($1) }
    }

    private mutating func attach(_ change: Change) {
        guard let record = Record(change.record) else { return }
        let lease = change.isTombstone ? 0 : record.lease
        attached[Array(record.key)] = lease == 0 ? nil : lease
    }

    // MARK: Responses to clients

    /// Checks the response to a grant that was sent at `sent`.
    mutating func granted(
        _ id: Int64,
        ttl: Int64,
        sent: Int,
        fastestClock: Int
    ) -> Violation? {
        guard let known = leases[id], known.ttl == ttl else {
            return Violation(
                Self.foundName,
                "grant of lease \(id) returned TTL \(ttl)s, which does not match the log"
            )
        }
        return add(PromisedTTL(sent: sent, ttl: ttl), to: id, fastestClock)
    }

    /// Checks the response to a renewal that was sent at `sent`.
    mutating func renewed(
        _ id: Int64,
        ttl: Int64,
        sent: Int,
        by server: Server,
        fastestClock: Int
    ) -> Violation? {
        guard let known = leases[id], known.ttl == ttl else {
            return Violation(
                Self.foundName,
                "renewal of lease \(id) returned TTL \(ttl)s, which does not match the log"
            )
        }
        if let successor = promotions.first(where: { $0.server.term > server.term }),
            successor.at < sent
        {
            return Violation(
                Self.replacedName,
                "n\(server.machine + 1), leader of term \(server.term), was replaced at"
                    + " \(successor.at)µs, but renewed lease \(id) as asked at \(sent)µs"
            )
        }
        if let end = known.end, end.applied < sent {
            return Violation(
                Self.foundName,
                "lease \(id) was renewed after it expired or was revoked"
            )
        }
        return add(PromisedTTL(sent: sent, ttl: ttl), to: id, fastestClock)
    }

    /// Checks a "lease not found" response to a request that was sent at `sent`.
    func notFound(_ id: Int64, sent: Int, by server: Server) -> Violation? {
        guard let known = leases[id], known.granted < sent, known.end == nil, !isReplaced(server)
        else { return nil }
        return Violation(Self.foundName, "live lease \(id) was reported as not found")
    }

    /// Checks a TimeToLive response of `left` seconds out of `ttl`.
    func told(
        _ id: Int64,
        left: Int64,
        of ttl: Int64,
        sent: Int,
        by server: Server
    ) -> Violation? {
        guard let known = leases[id], known.ttl == ttl, left >= 0 else {
            return Violation(
                Self.foundName,
                "lease \(id) was reported with \(left)s left of TTL \(ttl)s, contrary to the log"
            )
        }
        if !isReplaced(server), let end = known.end, end.applied < sent {
            return Violation(
                Self.foundName,
                "lease \(id) was reported with \(left)s left after it expired or was revoked"
            )
        }
        return nil
    }

    /// Whether a later leader exists. This one's TimeToLive may then be stale, as in etcd.
    private func isReplaced(_ server: Server) -> Bool {
        committedTerm > server.term || promotions.contains { $0.server.term > server.term }
    }

    private mutating func add(
        _ promise: PromisedTTL,
        to id: Int64,
        _ fastestClock: Int
    ) -> Violation? {
        leases[id]?.promises.append(promise)
        return check(promise, of: id, fastestClock)
    }

    private func check(_ promise: PromisedTTL, of id: Int64, _ fastestClock: Int) -> Violation? {
        guard let end = leases[id]?.end, let leader = end.by else { return nil }
        // `fastestClock` is the length of that clock's second in true milliseconds.
        let kept = promise.sent + Int(promise.ttl) * 1_000 * fastestClock
        if end.decided >= kept { return nil }
        return Violation(
            Self.earlyName,
            "lease \(id) got a TTL of \(promise.ttl)s at \(promise.sent)µs, but"
                + " n\(leader.machine + 1), leader of term \(leader.term) since \(end.promoted)µs,"
                + " expired it at \(end.decided)µs, \(kept - end.decided)µs early"
        )
    }

    // MARK: Members

    /// Compares a member's leases with the expected ones at its applied index.
    func check(_ keyspace: Keyspace, of name: String) -> Violation? {
        let index = Int(keyspace.consistentIndex)
        guard index < digests.count else { return nil }
        var digest = Digest()
        for lease in keyspace.allLeases {
            digest.add(lease.id.rawValue, lease.grantedTTL, lease.sortedKeys)
        }
        if digest.value == digests[index] { return nil }
        return Violation(Self.equalName, "\(name)'s leases differ from the log at index \(index)")
    }

    private var digest: UInt64 {
        var digest = Digest()
        for id in living { digest.add(id, leases[id]?.ttl ?? 0, keys(of: id)) }
        return digest.value
    }

    /// An FNV-style hash; 0 for no leases.
    private struct Digest {
        private(set) var value: UInt64 = 0

        mutating func add(_ id: Int64, _ ttl: Int64, _ keys: [[UInt8]]) {
            mix(UInt64(bitPattern: id))
            mix(UInt64(bitPattern: ttl))
            for key in keys {
                mix(UInt64(key.count))
                for byte in key { mix(UInt64(byte)) }
            }
        }

        private mutating func mix(_ number: UInt64) {
            value = ((value ^ number) &+ 0x9E37_79B9) &* 0x0000_0100_0000_01B3
        }
    }
}
