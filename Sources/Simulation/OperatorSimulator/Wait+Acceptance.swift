import ClusterAPI
package import ClusterModel
import Rules

extension Wait {
    package static let acceptance = "advice is accepted in the state that prints it"

    /// Why the command in this wait's advice would be refused; nil if it would be accepted.
    fileprivate func refusal(in seen: Observation) -> String? {
        guard case .read(let record) = seen.record else { return nil }
        switch remedy {
        case .replace(let name), .makeRoom(let name):
            guard let asked = seen.requestingReplacement(of: name) else { return "it has no ID" }
            return Rules.plan(asked).replacement?.refusal
        case .findData(let id), .approveRecovery(let id), .recoverFromLearner(let id),
            .recoverWithoutVoter(let id), .restoreFromVoters(let id), .acceptDamage(let id),
            .removeVoter(_, let id):
            return id == record.clusterID ? nil : "\(id) is not the cluster's ID"
        case .declareLost(let name, let id):
            return record.member(name)?.id?.description == id ? nil : "\(id) is not \(name)'s ID"
        case .stopMember(let name, _):
            return record.member(name) == nil ? "there is no member \(name)" : nil
        // These are edits of the spec, or are not addressed to the operator.
        default: return nil
        }
    }
}

extension Plan {
    /// What is wrong with the advice of the first wait, which is the one that a stall shows.
    package func refusedAdvice(_ seen: Observation) -> String? {
        guard let wait = waits(seen).first, let why = wait.refusal(in: seen) else {
            return nil
        }
        return "the status advises \(wait.remedy), but \(why)"
    }
}
