import ClusterAPI
import ClusterModel
import DiskIO
import SimulationKit
import StorageDoubles

/// A simulated on-call engineer who polls the cluster's status and follows the runbook when the
/// operator needs manual help.
final class OnCallEngineer {
    private unowned let world: OperatorWorld
    /// The ID of the cluster whose recovery was approved.
    private(set) var consent: String?

    /// The suffix of the engineer's backup copy of a lost file.
    static let copySuffix = ".kept"

    init(_ world: OperatorWorld) { self.world = world }

    /// Approves, within a minute, each recovery that waits under the `Manual` policy, or for data
    /// that was deleted while no operator looked.
    ///
    /// - Parameter declare: Rewrites the spec.
    func approveRecoveries(by declare: @escaping () -> Void) {
        world.stage.repeatEvery(60_000_000) { [unowned self] in
            guard world.options.asksForConsent || world.absentData.moved.isEmpty else { return }
            if let id = world.advisedRecovery, id != consent, world.status?.plan?.blockedBy != nil {
                world.note(.ask, "the user approves the recovery of cluster \(id)")
                world.stage.count(.consented)
                consent = id
                world.checker.agreedRecoveries.insert(id)
                declare()
            }
        }
    }

    /// Raises the quota within a minute of a halt that names it.
    func raiseQuotaAsAdvised(by raise: @escaping () -> Void) {
        world.stage.repeatEvery(60_000_000) { [unowned self] in
            guard world.record?.rollout?.halted?.contains("spec.storage.quota") == true else {
                return
            }
            world.note(.ask, "the user raises the quota")
            world.stage.count(.quotaRaisedAsAdvised)
            raise()
        }
    }

    /// Stops the member that a stalled cluster's status names.
    func stopMembersAsAdvised() {
        world.stage.repeatEvery(60_000_000) { [unowned self] in
            guard let id = world.advisedStop, world.status?.condition(.stalled)?.status == .true,
                let process = world.processes.first(where: { $0.id == id })
            else { return }
            world.note(.ask, "the user stops \(process.name)")
            world.stage.count(.stoppedAsAdvised)
            world.terminate(process)
        }
    }

    /// Restores lost files as the runbook's "Operator files are lost" describes, if the cluster is
    /// not ready. The long delay forces the operator to repair what it can by itself.
    func restoreMarkerFiles() {
        world.stage.repeatEvery(600_000_000) { [unowned self] in
            if world.status?.condition(.ready)?.status != .true {
                do throws(DiskError) {
                    try putBack()
                } catch {
                    world.note(.answer, "the user cannot restore the lost files: \(error)")
                }
            }
        }
    }

    private func putBack() throws(DiskError) {
        let disk = world.disk
        guard try disk.status(world.membersFolder) != nil else { return }
        let folders = world.memberFolders
        for folder in folders {
            let identity = folder + "/identity.json"
            try copy(identity + Self.copySuffix, to: identity)
            for other in folders { try copy(other + "/record.json", to: folder + "/record.json") }
        }
        let sentinel = world.membersFolder + "/.sentinel"
        if let uid = world.record?.uid, try disk.status(sentinel) == nil {
            try write(Array("\(uid)\n".utf8), to: sentinel)
        }
    }

    /// Copies `source` only if it exists and `path` does not.
    private func copy(_ source: String, to path: String) throws(DiskError) {
        guard try world.disk.status(path) == nil, try world.disk.status(source) != nil else {
            return
        }
        try write(try world.disk.read(source), to: path)
    }

    private func write(_ bytes: [UInt8], to path: String) throws(DiskError) {
        world.note(.ask, "the user restores \(path)")
        try world.disk.replace(path, with: bytes)
    }
}
