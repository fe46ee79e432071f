import ClusterAPI
import ClusterModel
import KubernetesAPI
import OperatorSimulator
import SimulationKit

extension SimulatedUser {
    /// Does what a stalled cluster's status advises, and nothing else. Of two alternatives the user
    /// always takes the same one, because trying both would hide one that leads nowhere.
    func followRemedy(_ record: ClusterRecord) {
        guard let wait = world.stalledWait else { return }
        for claim in world.store.all(.claims)
        where wait.message.contains(" \(claim.name), \(Cue.onlyACopy)") {
            world.note(.ask, "the user deletes PVC \(claim.name), which holds only a copy")
            return world.store.delete(.claims, claim.name)
        }
        switch wait.remedy {
        case .stopMember(let name, _):
            world.note(.ask, "the user deletes Pod \(name), so that it gets the settings")
            world.stage.count(.stoppedAsAdvised)
            world.store.delete(.pods, name)
        case .correctSpec, .revertSettings:
            world.stage.count(.specCorrected)
            correctSpec()
        case .inspectPod:
            world.stage.count(.podInspected)
            correctSpec()
        case .addCapacity, .placeWorkPod, .addNodeOrShareZone, .addNodeOrLeaveZone,
            .addNodeForRestore:
            addNode(for: wait)
        case .uncordon(let name):
            for node in world.nodes where node.name == name && node.isCordoned {
                world.stage.count(.nodeUncordoned)
                world.uncordon(node)
            }
        case .addNodeOrShare:
            guard world.options.isUserFrugal else { return addNode(for: wait) }
            guard !sharesNodes else { return }
            world.stage.count(.sharingAllowed)
            sharesNodes = true
            applySpec()
        case .makeRoom(let name):
            guard world.options.isUserFrugal else { return addNode(for: wait) }
            guard let id = record.member(name)?.id else { return }
            world.stage.count(.predecessorRemovedFirst)
            requestReplacement(of: id)
        case .deleteUnusedClaim(let name):
            world.note(.ask, "the user deletes PVC \(name), which was never used")
            world.stage.count(.unusedClaimDeleted)
            world.store.delete(.claims, name)
        case .provideVolume(let name): provideVolume(of: name ?? KubernetesWorld.defaultClass)
        case .admitPod:
            for name in world.missingAccounts.sorted() where wait.message.contains("\"\(name)\"") {
                world.stage.count(.accountProvided)
                world.createAccount(name)
            }
        case .replace(let name):
            guard let id = record.member(name)?.id else { return }
            world.stage.count(.stalledMemberReplaced)
            requestReplacement(of: id)
        case .upgradeMembers(let isPinned, _): upgradeMembers(isPinned: isPinned)
        // `declareLostMembers` handles lost members.
        // A full quota ends with the faults.
        case .declareLost, .raiseQuotaForRestore, .asStated, .investigate: return
        case .findData(let id): approveRecovery(of: id)
        // This user gives up no other data.
        case .approveRecovery, .recoverFromLearner, .recoverWithoutVoter, .restoreFromVoter,
            .restoreFromVoters, .removeVoter, .restoreOrRecreate, .saveDeletedFiles, .acceptDamage,
            .providePassword, .findRecordOrStartOver, .deleteUnboundClaims, .deleteTrash,
            .deleteTrashedClaims, .deleteDamagedBackup, .deleteUnencryptedBackups,
            .deleteBackupsOfEarlierCluster, .takeOverOrDeleteCluster, .takeOverFromOtherCluster:
            return
        }
    }

    private func addNode(for wait: Wait) {
        let pod: Object = world.store.get(.pods, wait.cause.member) ?? .null
        let selected = pod.nodeName == nil ? pod["spec", "nodeSelector", "pool"].stringValue : nil
        world.note(.ask, "the user adds a node")
        world.stage.count(.capacityAdded)
        world.addNode(pool: selected ?? pool)
    }

    private func provideVolume(of name: String) {
        guard world.classesWithoutDriver.contains(name) else { return }
        if world.options.isUserFrugal {
            guard name == className else { return }
            chooseNewClass()
            applySpec()
        } else {
            world.note(.ask, "the user installs the driver of \(name)")
            world.classesWithoutDriver.remove(name)
        }
        world.stage.count(.volumeProvided)
    }
}
