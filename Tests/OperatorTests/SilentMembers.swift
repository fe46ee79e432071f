import ClusterAPI
import ClusterModel
import Controller
import ProcessesAndFiles

/// Members that are all unreachable.
struct SilentMembers: Members {
    private static let silence = MemberError(.unclear, "connection refused")

    func look(at urls: [String]) async -> [MemberProbeResult] {
        urls.map { _ in MemberProbeResult(probe: Probe(.unreachable, message: "connection refused"))
        }
    }

    func queryClientCertificates(
        at urls: [String],
        reconnect: ClientCertificateReports.Reconnect
    ) async -> [ClientCertificateReports.Report] { urls.map { _ in .unsupported } }

    func probeUnmanaged(_ urls: [String]) async -> [Probe] { await look(at: urls).map(\.probe) }

    func list(from url: String) async throws(MemberError) -> MemberList { throw Self.silence }

    func addLearner(
        peerURL: String,
        through url: String
    ) async throws(MemberError) -> EtcdMemberID {
        throw Self.silence
    }

    func remove(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        throw Self.silence
    }

    func promote(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        throw Self.silence
    }

    func moveLeader(to id: EtcdMemberID, from leader: String) async throws(MemberError) {
        throw Self.silence
    }

    func hash(
        at revision: Int64,
        of url: String,
        isUnmanaged: Bool
    ) async throws(MemberError) -> HashComparison.Answer {
        throw Self.silence
    }

    func currentRevision(of url: String) async throws(MemberError) -> Int64 { throw Self.silence }

    func hasRevision(_ revision: Int64, at url: String) async throws(MemberError) -> Bool { true }

    func compact(to revision: Int64, through url: String) async throws(MemberError) {
        throw Self.silence
    }

    func defragment(_ url: String) async throws(MemberError) { throw Self.silence }

    func disarm(_ alarm: Alarm, through url: String) async throws(MemberError) {
        throw Self.silence
    }

    func settle(through url: String) async throws(MemberError) { throw Self.silence }

    func restrictToReads() {}

    func send(_ request: MaintenanceRequest, to voter: ExternalVoters.Voter, of clusterID: String)
        async throws(MemberError)
    {
        throw MemberError(.refused, "no external etcd is expected here")
    }

    func close() async {}
}

/// Recovery tools that always fail, for tests that lose no data.
struct NoTools: RecoveryTools {
    func salvage(_ copy: SurvivorCopy) async throws(OperatorError) -> Recovery.SourceSnapshot {
        throw OperatorError(.process, "there are no tools")
    }

    func restore(_ member: SeedParameters) async throws(OperatorError) {
        throw OperatorError(.process, "there are no tools")
    }
}
