import ClusterAPI

extension Step: CustomStringConvertible {
    /// The step as `plan`, events and the journal show it. Programs read `kind` and `target`.
    package var description: String {
        switch self {
        case .allocate(let count): "allocate names and ports for \(counted(count, "member"))"
        case .adopt(let endpoint): "adopt the cluster at \(endpoint)"
        case .rebuildRecord: "rebuild the cluster record from the member directories"
        case .begin: "bootstrap the cluster"
        case .start(let member, .new): "start \(member) as an initial member"
        case .start(let member, .existing): "start \(member)"
        case .resetFailedStart(let member): "reset \(member) after its failed first start"
        case .markBootstrapped: "publish the endpoints"
        case .stop(let members): "stop \(members.joined(separator: ", "))"
        case .setDesiredState(.up): "mark the cluster as up"
        case .setDesiredState(.down): "mark the cluster as down"
        case .setDesiredState(.deleted): "mark the cluster for deletion"
        case .discard: "move the cluster's files to the trash"
        case .markForRemoval(let member, _): "mark \(member) for removal"
        case .cancelRemoval(let member): "cancel the removal of \(member)"
        case .restart(let member): "restart \(member)"
        case .moveLeader(let member): "transfer leadership to \(member)"
        case .remove(let id): "remove member \(id) from the cluster"
        case .trash(let member): "move \(member)'s files to the trash"
        case .purge(let data): "delete \(data)"
        case .putAside(let member, let place):
            "move \(member)'s directory out of the path of \(place)"
        case .putBack(let member, _): "move \(member)'s directory back to its own path"
        case .allocateMember: "allocate a name and ports for a new member"
        case .addLearner(let member): "add \(member) as a learner"
        case .recordLearner(let member, let id): "record \(member) as member \(id)"
        case .promote(let member): "promote \(member) to voter"
        case .recordVoter(let member): "record \(member) as a voter"
        case .compareHashes: "compare the members' data hashes"
        case .compact: "compact the key history"
        case .defragment(let member): "defragment \(member)"
        case .enableAuthentication: "set up the root users and enable authentication"
        case .updateRootUsers: "update the root users"
        case .disableAuthentication: "disable authentication"
        case .beginRollout(let target): "roll out generation \(target.metadata.shownGeneration)"
        case .update(let member): "restart \(member) with the new configuration"
        case .reconfigure(let member, _): "reconfigure \(member) from the current spec"
        case .markUpdated(let member): "mark \(member) as updated"
        case .rollBack(let member, _): "roll back \(member) to its previous configuration"
        case .haltRollout: "halt the rollout"
        case .finishRollout: "complete the rollout"
        case .beginRestore(let prepared): "restore the cluster from \(prepared.source)"
        case .beginRecovery: "begin recovery from a surviving member"
        case .cancelRecovery: "cancel the recovery"
        case .chooseSurvivor(let member?): "select \(member), the most up-to-date surviving member"
        case .chooseSurvivor(nil): "continue without a surviving member"
        case .abandonSurvivor: "select another surviving member"
        case .skipSalvage: "continue the restore without a safety backup"
        case .dropRestore: "recover from the surviving member instead of the backup"
        case .salvage: "snapshot the surviving member's data"
        case .buildSeed: "create the first member of the new cluster"
        case .retireOld: "retire the old members' directories"
        case .saveReplacedData(let id): "snapshot the data that restore \(id) replaced"
        case .skipReplacedData(let id): "leave restore \(id) without a safety backup"
        case .disarm(let alarms):
            "disarm "
                + alarms.map { "alarm \($0.kind.rawValue) on member \($0.memberID)" }
                .joined(separator: ", ")
        }
    }
}
