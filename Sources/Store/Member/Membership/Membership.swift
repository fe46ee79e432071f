package import EtcdProto
import Raft

/// The cluster's members, removed IDs and version, as of the last applied entry.
package struct Membership: Hashable, Sendable {
    /// Sorted by ID.
    package private(set) var members: [MemberInfo] = []
    /// Sorted. A removed ID is never reused.
    package private(set) var removed: [MemberID] = []
    /// Nil until the first leader sets it.
    package private(set) var clusterVersion: ServerVersion?
    /// Nil if no downgrade was ever requested.
    package private(set) var downgrade: Downgrade?

    package init(members: [MemberInfo] = []) {
        self.members = members.sorted { $0.id < $1.id }
    }

    package func member(_ id: MemberID) -> MemberInfo? {
        members.first { $0.id == id }
    }

    package func isRemoved(_ id: MemberID) -> Bool {
        removed.contains(id)
    }

    package var voters: [MemberInfo] {
        members.filter { !$0.isLearner }
    }

    package var learners: [MemberInfo] {
        members.filter(\.isLearner)
    }

    /// Whether, with one more voter that has not started, a majority would have started. A cluster
    /// of one may always grow: that is how one is rebuilt from a single survivor.
    package var canAddVoter: Bool {
        let started = voters.count { $0.hasStarted }
        if started == 1 && voters.count == 1 { return true }
        return started >= (voters.count + 1) / 2 + 1
    }

    /// Whether a majority of the remaining voters has started.
    package func canRemoveVoter(_ id: MemberID) -> Bool {
        let rest = voters.filter { $0.id != id }
        return rest.count { $0.hasStarted } >= rest.count / 2 + 1
    }

    /// Whether, with a learner as one more voter that has started, a majority would have started.
    package var canPromote: Bool {
        voters.count { $0.hasStarted } + 1 >= (voters.count + 1) / 2 + 1
    }
}

// Applying log entries. The caller has validated the change.
extension Membership {
    mutating func apply(_ change: MembershipChange) {
        switch change {
        case .add(let member):
            members.append(member)
            members.sort { $0.id < $1.id }
        case .promote(let id):
            edit(id) { $0.isLearner = false }
        case .remove(let id):
            members.removeAll { $0.id == id }
            markRemoved(id)
        case .update(let update):
            edit(update.id) { $0.peerURLs = update.peerURLs }
        }
    }

    /// Sets a member's name and client URLs. Returns false if there is no such member.
    mutating func setAttributes(_ attributes: MemberAttributes, of id: MemberID) -> Bool {
        edit(id) {
            $0.name = attributes.name
            $0.clientURLs = attributes.clientURLs
        }
    }

    mutating func setClusterVersion(_ version: ServerVersion) {
        clusterVersion = version
    }

    mutating func setDowngrade(_ downgrade: Downgrade) {
        self.downgrade = downgrade
    }

    mutating func markRemoved(_ id: MemberID) {
        removed.append(id)
        removed.sort()
    }

    /// Sets each member's learner flag from Raft's configuration. etcd 3.5.1 to 3.5.19 do not
    /// persist promotions to the backend (etcd-io/etcd#19557). A member that received such a
    /// snapshot would count an extra learner and reject changes that the others accept.
    mutating func correctVotes(by confState: ConfState) {
        for id in members.map(\.id) {
            if confState.voters.contains(id.node) { edit(id) { $0.isLearner = false } }
            if confState.learners.contains(id.node) { edit(id) { $0.isLearner = true } }
        }
    }

    @discardableResult
    private mutating func edit(_ id: MemberID, _ body: (inout MemberInfo) -> Void) -> Bool {
        guard let position = members.firstIndex(where: { $0.id == id }) else { return false }
        body(&members[position])
        return true
    }
}
