import ClusterAPI
import Controller
import EtcdAdmin
import NIOPosix
import Planning

/// Transfers leadership through etcd's API. It probes the members, since the status may be old.
struct MemberControl {
    private let target: MemberStatus
    private let members: EtcdMembers
    private let list: MemberList
    /// The URLs of the voters that serve.
    private let serving: [EtcdMemberID: String]
    private let leader: EtcdMemberID?

    /// Prints what `body` returns.
    ///
    /// - Parameter urls: The client URLs at which the members can be reached.
    static func with(
        _ member: String,
        of cluster: EtcdCluster,
        at urls: [String],
        _ access: ClusterAccess,
        _ body: (MemberControl) async throws -> String
    ) async throws {
        let target = try cluster.member(named: member)
        let members = EtcdMembers(group: MultiThreadedEventLoopGroup.singleton, access: access)
        let voters = zip(urls, await members.look(at: urls).map(\.probe))
            .filter { $1.isServing && !$1.isLearner }
        var serving: [EtcdMemberID: String] = [:]
        for (url, probe) in voters {
            if let id = probe.memberID { serving[id] = url }
        }
        var failure: (any Error)?
        do {
            guard let (url, probe) = voters.first else {
                let what = "no member of \(cluster.name.argument) is serving"
                throw CommandFailure(.unsafe, what, remedy: "describe the cluster to see why")
            }
            let list = try await members.list(from: url)
            let control = MemberControl(
                target: target,
                members: members,
                list: list,
                serving: serving,
                leader: probe.leaderID
            )
            Terminal.standardOutput.write(try await body(control) + "\n")
        } catch {
            failure = error
        }
        await members.close()
        if let refusal = failure as? MemberError {
            throw CommandFailure(refusal.kind == .notYet ? .unsafe : .failed, refusal.description)
        }
        if let failure { throw failure }
    }

    private func entry() throws -> MemberList.Entry {
        if let entry = list.entries.first(where: { $0.id.description == target.id }) {
            return entry
        }
        throw CommandFailure(.unsafe, "\(target.name) has left the cluster, or has not joined yet")
    }

    func moveLeader() async throws -> String {
        let id = try entry().id
        if id == leader { return "\(target.name) is already the leader" }
        guard serving[id] != nil else {
            throw CommandFailure(.unsafe, "\(target.name) is not a healthy voter")
        }
        try await transferLeadership(to: id)
        return "\(target.name) is the leader"
    }

    private func transferLeadership(to id: EtcdMemberID) async throws {
        guard let url = leader.flatMap({ serving[$0] }) else {
            throw CommandFailure(.failed, "cannot reach the leader", remedy: "try again")
        }
        try await members.moveLeader(to: id, from: url)
    }
}
