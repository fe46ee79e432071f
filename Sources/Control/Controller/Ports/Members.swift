package import ClusterModel

/// The requests that the operator sends over etcd's API. Members are named by their client URLs.
///
/// No request is retried: a mutation whose response is lost may have been applied, and the next
/// member list shows whether it was.
package protocol Members: Sendable {
    /// Probes members concurrently. The results are in the order of the URLs.
    func look(at urls: [String]) async -> [MemberProbeResult]

    /// Probes unmanaged members, without sending credentials.
    func probeUnmanaged(_ urls: [String]) async -> [Probe]

    /// Asks members concurrently for their clients' certificates. The results are in the order of
    /// the URLs.
    func queryClientCertificates(
        at urls: [String],
        reconnect: ClientCertificateReports.Reconnect
    ) async -> [ClientCertificateReports.Report]

    var auth: any AuthRequests { get }

    /// The member list, confirmed by a quorum.
    func list(from url: String) async throws(MemberError) -> MemberList

    /// Returns the new member's id.
    func addLearner(peerURL: String, through url: String) async throws(MemberError) -> EtcdMemberID

    func remove(_ id: EtcdMemberID, through url: String) async throws(MemberError)

    func promote(_ id: EtcdMemberID, through url: String) async throws(MemberError)

    func moveLeader(to id: EtcdMemberID, from leader: String) async throws(MemberError)

    /// - Parameter isUnmanaged: The member is unmanaged, and gets no credentials.
    func hash(
        at revision: Int64,
        of url: String,
        isUnmanaged: Bool
    ) async throws(MemberError) -> HashComparison.Answer

    /// The revision of a voter once it has applied all that was committed before this call.
    func currentRevision(of url: String) async throws(MemberError) -> Int64

    /// False if the member has compacted this revision.
    func hasRevision(_ revision: Int64, at url: String) async throws(MemberError) -> Bool

    /// Drops history before a revision, and returns when that is done.
    func compact(to revision: Int64, through url: String) async throws(MemberError)

    func defragment(_ url: String) async throws(MemberError)

    func disarm(_ alarm: Alarm, through url: String) async throws(MemberError)

    /// Enables a downgrade to a minor version such as `3.6`, or cancels it if that is nil.
    func setDowngrade(to version: String?, through url: String) async throws(MemberError)

    /// Commits an entry that changes nothing. A quorum has then persisted the commit index of all
    /// earlier entries, which Raft syncs only with the next entry (`MustSync` in etcd's raft).
    func settle(through url: String) async throws(MemberError)

    /// From now on, probes and `currentRevision` propose nothing to Raft. Each probe then has the
    /// member's state after a linearizable read. Requests that change anything are refused,
    /// except by `send`.
    func restrictToReads()

    /// Sends a request to an external etcd, on a connection that has shown the expected IDs.
    func send(_ request: MaintenanceRequest, to voter: ExternalVoters.Voter, of clusterID: String)
        async throws(MemberError)

    /// The state of the certificate that new connections present; nil if there is none.
    func ownCertificate() -> CertificateObservation?

    func close() async
}

extension Members {
    package func ownCertificate() -> CertificateObservation? { nil }

    package func hash(
        at revision: Int64,
        of url: String
    ) async throws(MemberError) -> HashComparison.Answer {
        try await hash(at: revision, of: url, isUnmanaged: false)
    }

    /// The first revision of a range that is not compacted. etcd reports it only with a hash of the
    /// whole database, or to a watch.
    package func oldestRevision(in range: ClosedRange<Int64>, of url: String)
        async throws(MemberError) -> Int64
    {
        if try await hasRevision(range.lowerBound, at: url) { return range.lowerBound }
        var (gone, kept) = (range.lowerBound, range.upperBound)
        while kept - gone > 1 {
            let middle = gone + (kept - gone) / 2
            if try await hasRevision(middle, at: url) { kept = middle } else { gone = middle }
        }
        return kept
    }

    /// A voter's revision. It is below `expected` only if the voter has skipped writes, and not if
    /// it is merely slow to apply them.
    ///
    /// - Parameters:
    ///   - probe: The voter's last probe.
    ///   - expected: A revision that another member had before this call.
    package func revision(
        of url: String,
        _ probe: Probe,
        expecting expected: Int64
    ) async throws(MemberError) -> Int64 {
        let reported = probe.revision ?? 0
        return reported >= expected ? reported : try await currentRevision(of: url)
    }
}

/// What a member reported about itself and its cluster.
package struct MemberProbeResult: Hashable, Sendable {
    package var probe: Probe
    /// The member list, if a quorum confirmed it.
    package var list: MemberList?
    /// The member's local list, if it has no leader.
    package var leaderlessList: MemberList?
    package var alarms: [Alarm]

    package init(
        probe: Probe,
        list: MemberList? = nil,
        leaderlessList: MemberList? = nil,
        alarms: [Alarm] = []
    ) {
        self.probe = probe
        self.list = list
        self.leaderlessList = leaderlessList
        self.alarms = alarms
    }
}

package struct MemberError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Kind: Hashable, Sendable {
        /// There is no such member.
        case notFound
        /// The request may succeed later.
        case notYet
        /// The request was sent, and may or may not have been applied.
        case unclear
        /// An earlier request had the same effect.
        case alreadyDone
        case refused
    }

    package let kind: Kind
    package let description: String

    package init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }
}
