import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Logging
import ProcessesAndFiles
import Storage
import Synchronization

/// The directory of a cluster as a whole.
struct DirectoryStorage: ClusterStorage, DirectoryPort {
    let volumes: DirectoryVolumes

    var location: String { directory.path }

    func maintain(_ record: ClusterRecord) async {
        volumes.witness.forget(allBut: record.members.map(\.name))
        // If this fails, the state of the members' directories reports the missing sentinel.
        if record.activity.hasStarted { try? directory.renewSentinel(record) }
        if let ballast = volumes.ballast, let free = try? directory.disk.freeSpace(directory.path) {
            // The next reconcile tries again.
            _ = try? ballast.adjust(to: free)
        }
        for member in record.members {
            let files = directory.member(member.name)
            // The log of an exited member does not grow, and its last lines explain the exit.
            let process = processes.process(using: files.data)
            guard process != .none else { continue }
            do throws(OperatorError) {
                let log = MemberLog(path: files.log, disk: directory.disk)
                if case .running(let id, _) = process { try log.reclaim(from: id) }
                try log.trim()
            } catch {
                logger.warning("cannot rotate a member log", metadata: ["error": "\(error)"])
            }
        }
    }

    func predecessors(of cluster: EtcdCluster) async throws(OperatorError) -> [String]? {
        let deleted = try directory.predecessorUIDs(trash: volumes.trash)
        // Members on their own disks outlive a lost state directory, and are newer than any backup.
        let others = try directory.membersElsewhere(on: cluster.spec.storage.paths, except: deleted)
        guard let first = others.first else { return deleted.isEmpty ? nil : deleted }
        throw OperatorError(
            .refused,
            "found data of cluster \(cluster.name), but the state directory has no record of it",
            at: first,
            remedy:
                "restore the state directory, or link every member directory into "
                + "\(directory.path)/members; if the data is not needed, move it away"
        )
    }

    func initialize(uid: String) async throws(OperatorError) {
        try directory.writeSentinel(uid)
    }

    func missingDisks(of spec: ClusterSpec) async -> [String] {
        spec.storage.paths.filter { !directory.canStoreMember(in: $0) }
    }

    func updateCopies(of record: ClusterRecord) async -> [OperatorError] {
        directory.renewCopies(record)
    }

    func discard(_ record: ClusterRecord) async throws(OperatorError) -> String {
        let claims = try directory.claims(record.uid)
        defer { for claim in claims { claim.release() } }
        let place =
            "\(volumes.trash)/\(clocks.wallNow().fileName)-\(record.namespace)-\(record.name)"
        try directory.discard(to: place)
        return place
    }

    func purge(_ trash: String) async throws(OperatorError) {
        do throws(OperatorError) {
            try directory.purge(trash)
        } catch {
            let now = clocks.monotonicNow()
            volumes.stuckTrash.withLock { $0[trash] = now }
            throw error
        }
    }
}
