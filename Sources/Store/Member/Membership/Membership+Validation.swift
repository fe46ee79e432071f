import EtcdProto
package import Keyspace

extension Membership {
    /// Returns etcd's error if the change is invalid. Every member runs this check when it applies
    /// the change and must get the same result, so `maxLearners` must be equal on all members.
    package func problem(with change: MembershipChange, maxLearners: Int) -> EtcdError? {
        if isRemoved(change.member) { return .memberNotFound }
        switch change {
        case .add(let new):
            if member(new.id) != nil { return .memberExist }
            if hasPeerURL(in: new.peerURLs) { return .peerURLExist }
            if new.isLearner && learners.count >= maxLearners { return .tooManyLearners }
        case .promote(let id):
            guard let member = member(id) else { return .memberNotFound }
            if !member.isLearner { return .memberNotLearner }
        case .remove(let id):
            guard let member = member(id) else { return .memberNotFound }
            // etcd commits this change and then panics: a Raft group needs a voter.
            if !member.isLearner && voters.count == 1 { return .memberNotEnoughStarted }
        case .update(let update):
            if member(update.id) == nil { return .memberNotFound }
            if hasPeerURL(in: update.peerURLs, besides: update.id) { return .peerURLExist }
        }
        return nil
    }

    private func hasPeerURL(in urls: [String], besides id: MemberID? = nil) -> Bool {
        members.contains { member in
            member.id != id && member.peerURLs.contains { urls.contains($0) }
        }
    }
}
