import Adapters
import ClusterAPI
import ClusterModel
import Controller
import Synchronization

/// A cluster with etcd's rules for users and roles, and the store of its passwords.
final class AuthMembers: Members, AuthRequests, PasswordStore {
    var auth: any AuthRequests { self }

    struct State {
        var isEnabled = false
        var hasRootRole = false
        /// By user name. The empty password stands for `--no-password`.
        var passwords: [String: String] = [:]
        var rootUsers: Set<String> = []
        /// After so many more changes, every response is lost.
        var changesLeft = Int.max
        var logins = 0
        var saved: RootUsers?
        /// False if the passwords are saved elsewhere.
        var savesPasswords = true
        /// The text that `spec.auth.rootPassword` names; nil if it cannot be read.
        var wantedRoot: String?
        var credentials: Account?
    }

    let state = Mutex(State())

    var now: State { state.withLock { $0 } }

    func requiresAuthentication(at urls: [String]) async -> Bool? { now.isEnabled }

    func logIn(as account: Account, at url: String) async throws(MemberError) -> Login {
        state.withLock { state in
            state.logins += 1
            return state.login(account)
        }
    }

    func administer(
        _ change: AuthChange,
        as admin: Account?,
        through url: String
    ) async throws(MemberError) {
        let failure: MemberError? = state.withLock { state in
            if state.isEnabled, admin.map({ state.login($0) }) != Login.root {
                return MemberError(.refused, "permission denied")
            }
            let failure = state.apply(change)
            state.changesLeft -= 1
            return state.changesLeft < 0 ? MemberError(.unclear, "request timed out") : failure
        }
        if let failure { throw failure }
    }

    func loadUsers() async throws(OperatorError) -> [UInt8]? { now.saved?.file }

    func save(_ users: RootUsers) async throws(OperatorError) {
        state.withLock { $0.saved = users }
    }

    func read(_ source: ClusterSpec.Auth.RootPassword) async throws(OperatorError) -> String {
        guard let text = now.wantedRoot else { throw OperatorError(.state, "no such file") }
        return text
    }

    func credentials(inFile path: String) async throws(OperatorError) -> Account {
        guard let account = now.credentials else { throw OperatorError(.state, "no such file") }
        return account
    }

    // Managed authentication needs none of the other requests.

    private static let unused = MemberError(.refused, "unexpected request")

    func look(at urls: [String]) async -> [MemberProbeResult] { [] }
    func queryClientCertificates(
        at urls: [String],
        reconnect: ClientCertificateReports.Reconnect
    ) async -> [ClientCertificateReports.Report] { urls.map { _ in .unsupported } }

    func probeUnmanaged(_ urls: [String]) async -> [Probe] { [] }
    func list(from url: String) async throws(MemberError) -> MemberList { throw Self.unused }
    func addLearner(peerURL: String, through url: String) async throws(MemberError) -> EtcdMemberID
    { throw Self.unused }
    func remove(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        throw Self.unused
    }
    func promote(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        throw Self.unused
    }
    func moveLeader(to id: EtcdMemberID, from leader: String) async throws(MemberError) {
        throw Self.unused
    }
    func hash(at revision: Int64, of url: String, isUnmanaged: Bool) async throws(MemberError)
        -> HashComparison.Answer
    { throw Self.unused }
    func currentRevision(of url: String) async throws(MemberError) -> Int64 { throw Self.unused }
    func hasRevision(_ revision: Int64, at url: String) async throws(MemberError) -> Bool { true }

    func compact(to revision: Int64, through url: String) async throws(MemberError) {
        throw Self.unused
    }
    func defragment(_ url: String) async throws(MemberError) { throw Self.unused }
    func disarm(_ alarm: Alarm, through url: String) async throws(MemberError) { throw Self.unused }
    func settle(through url: String) async throws(MemberError) { throw Self.unused }
    func restrictToReads() {}

    func send(_ request: MaintenanceRequest, to voter: ExternalVoters.Voter, of clusterID: String)
        async throws(MemberError)
    {
        throw MemberError(.refused, "no external etcd is expected here")
    }

    func close() async {}
}

extension AuthMembers.State {
    func login(_ account: Account) -> Login {
        guard isEnabled else { return .notRequired }
        if passwords[account.name] == "" { return .passwordless }
        let isRoot = passwords[account.name] == account.password && rootUsers.contains(account.name)
        return isRoot ? .root : .rejected
    }

    fileprivate mutating func apply(_ change: AuthChange) -> MemberError? {
        switch change {
        case .addRootRole:
            if hasRootRole { return MemberError(.alreadyDone, "role name already exists") }
            hasRootRole = true
        case .addUser(let account), .setPassword(let account):
            guard !savesPasswords || saved?.accounts.contains(account) == true else {
                return MemberError(.refused, "the password of \(account) was not saved first")
            }
            if change == .addUser(account), passwords[account.name] != nil {
                return MemberError(.alreadyDone, "user name already exists")
            }
            if passwords[account.name] != "" { passwords[account.name] = account.password }
        case .grantRootRole(let user): rootUsers.insert(user)
        case .enable:
            guard rootUsers.contains("root") else {
                return MemberError(.refused, "root user does not have root role")
            }
            isEnabled = true
        case .disable: isEnabled = false
        }
        return nil
    }
}
