import ClusterModel
import Controller
import Synchronization

/// An in-memory cluster in which a test can drop responses, reject requests, and make changes that
/// the operator does not know of. `asked` lists the requests received.
final class ScriptedMembers: Members {
    struct State {
        var list: MemberList
        /// Member lists that particular URLs return instead; nil for a URL that does not respond.
        var lists: [String: MemberList?] = [:]
        /// How requests fail, by their verbs.
        var failures: [String: MemberError] = [:]
        /// The verbs whose requests take effect although they fail.
        var isDoneAnyway: Set<String> = []
        var hashes: [String: HashComparison.Answer] = [:]
        /// Each member's revision once it has applied every entry.
        var revisions: [String: Int64] = [:]
        /// The result of probing a URL.
        var look: @Sendable (String, MemberList) -> MemberProbeResult = { _, _ in
            MemberProbeResult(probe: Probe(.unknown))
        }
        var asked: [String] = []
        var auth: any AuthRequests = NoAuthentication()
    }

    private let state: Mutex<State>

    init(_ list: MemberList) {
        state = Mutex(State(list: list))
    }

    var auth: any AuthRequests { state.withLock { $0.auth } }
    var asked: [String] { state.withLock { $0.asked } }
    var list: MemberList { state.withLock { $0.list } }
    var look: @Sendable (String, MemberList) -> MemberProbeResult { state.withLock { $0.look } }

    func change(_ body: (inout State) -> Void) {
        state.withLock { body(&$0) }
    }

    /// Later requests of this kind take effect, but their responses are lost.
    func loseAnswers(to verb: String) {
        change { state in
            state.failures[verb] = MemberError(.unclear, "\(verb): request timed out")
            state.isDoneAnyway.insert(verb)
        }
    }

    private func perform(
        _ verb: String,
        _ words: String,
        _ body: (inout State) -> Void = { _ in }
    ) throws(MemberError) {
        let failure = state.withLock { state in
            state.asked.append("\(verb) \(words)")
            let failure = state.failures[verb]
            if failure == nil || state.isDoneAnyway.contains(verb) { body(&state) }
            return failure
        }
        if let failure { throw failure }
    }

    func look(at urls: [String]) async -> [MemberProbeResult] {
        let (list, look) = state.withLock { ($0.list, $0.look) }
        return urls.map { look($0, list) }
    }

    func queryClientCertificates(
        at urls: [String],
        reconnect: ClientCertificateReports.Reconnect
    ) async -> [ClientCertificateReports.Report] { urls.map { _ in .unsupported } }

    func probeUnmanaged(_ urls: [String]) async -> [Probe] { await look(at: urls).map(\.probe) }

    func list(from url: String) async throws(MemberError) -> MemberList {
        let answer = state.withLock { $0.lists[url] ?? $0.list }
        guard let answer else { throw MemberError(.unclear, "\(url): connection refused") }
        return answer
    }

    func addLearner(
        peerURL: String,
        through url: String
    ) async throws(MemberError) -> EtcdMemberID {
        try perform("add", peerURL) { state in
            state.list.entries.append(
                .init(id: "f9", name: "", isLearner: true, peerURLs: [peerURL])
            )
        }
        return "f9"
    }

    func remove(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        try perform("remove", id.description) { state in
            state.list.entries.removeAll { $0.id == id }
        }
    }

    func promote(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        try perform("promote", id.description) { state in
            for index in state.list.entries.indices where state.list.entries[index].id == id {
                state.list.entries[index].isLearner = false
            }
        }
    }

    func moveLeader(to id: EtcdMemberID, from leader: String) async throws(MemberError) {
        try perform("move", "\(leader) \(id)")
    }

    func hash(at revision: Int64, of url: String, isUnmanaged: Bool) async throws(MemberError)
        -> HashComparison.Answer
    {
        try perform("hash", "\(url) \(revision)")
        guard let answer = state.withLock({ $0.hashes[url] }) else {
            throw MemberError(.refused, "required revision has been compacted")
        }
        return answer
    }

    func currentRevision(of url: String) async throws(MemberError) -> Int64 {
        guard let revision = state.withLock({ $0.revisions[url] }) else {
            throw MemberError(.unclear, "request timed out")
        }
        return revision
    }

    func hasRevision(_ revision: Int64, at url: String) async throws(MemberError) -> Bool { true }

    func compact(to revision: Int64, through url: String) async throws(MemberError) {
        try perform("compact", "\(revision)")
    }

    func defragment(_ url: String) async throws(MemberError) {
        try perform("defragment", url)
    }

    func disarm(_ alarm: Alarm, through url: String) async throws(MemberError) {
        try perform("disarm", alarm.memberID.description)
    }

    func settle(through url: String) async throws(MemberError) {
        try perform("settle", url)
    }

    func restrictToReads() {}

    func send(_ request: MaintenanceRequest, to voter: ExternalVoters.Voter, of clusterID: String)
        async throws(MemberError)
    {
        throw MemberError(.refused, "no external etcd is expected here")
    }

    func close() async {}
}
