import ClusterAPI
import DiskIO
import Planning
import SimulationKit
import StorageDoubles

/// Somebody who reads the cluster's status now and then, and does what it and the runbook say where
/// the operator may not help itself.
final class OnCall {
    private unowned let world: OperatorWorld
    /// The id of the cluster whose recovery he has agreed to.
    private(set) var consent: String?

    /// What a file that was lost is called in the copy that he keeps of it.
    static let copySuffix = ".kept"

    init(_ world: OperatorWorld) { self.world = world }

    /// Agrees to each recovery that the policy `Manual` asks about, a minute later at most.
    ///
    /// - Parameter declare: Writes the spec anew.
    func answerQuestions(by declare: @escaping () -> Void) {
        world.stage.plan(in: 60_000_000) { [unowned self] in
            if let status = world.status, let id = status.clusterID, id != consent,
                status.plan?.reason.contains("To recover the cluster") == true
            {
                world.note(.ask, "the user approves the recovery of cluster \(id)")
                world.stage.count(.consented)
                consent = id
                world.checker.agreedRecoveries.insert(id)
                declare()
            }
            answerQuestions(by: declare)
        }
    }

    /// Puts lost files back as "Operator files are lost" says, if they keep the operator from
    /// its work. He takes his time, so that it has to mend by itself what it can.
    func putBackStamps() {
        world.stage.plan(in: 600_000_000) { [unowned self] in
            if world.status?.condition(.ready)?.status != .true {
                do throws(DiskError) {
                    try putBack()
                } catch {
                    world.note(.answer, "the user cannot restore the lost files: \(error)")
                }
            }
            putBackStamps()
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

    /// Only where the one is there and the other is not.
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
