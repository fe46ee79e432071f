import BackupJobs
import ClusterAPI
import Controller
import DiskIO
import Machine
import Planning
import SimulationKit
import StorageDoubles

/// Fetches what restores begin with, by the real `RestoreJob`, in a process of its own: it lives on
/// when the operator dies.
struct SimulatedBackups: BackupWork {
    unowned let world: OperatorWorld
    let cluster: ClusterDirectory

    func run(_ job: BackgroundJob) async throws(OperatorError) {
        // No spec of this world names a store.
        guard case .fetch(let restore) = job else {
            fatalError("backup job \(job) is not simulated")
        }
        try await fetch(restore)
    }

    /// It ends soon by itself.
    func cancelFetch() async {}

    func dropFetchedSnapshot() async throws(OperatorError) { try cluster.dropPreparedRestore() }

    private func fetch(_ restore: ClusterSpec.Restore) async throws(OperatorError) {
        let process = world.startHelper()
        defer { world.endHelper(process) }
        await world.sleep(world.delayOfAnswer())
        let disk = SimulatedDisk(world, process)
        let tools = SimulatedTools(
            disk: disk,
            mistake: world.options.mistake,
            willRestore: { [checker = world.checker] in checker.makes($0, with: $1) }
        )
        let job = RestoreJob(
            of: OperatorWorld.name,
            in: try StateDirectory(existing: "/state", on: disk),
            clocks: world.clocks,
            tools: tools,
            programs: tools,
            snapshots: SimulatedSnapshotTools(world: world, disk: disk)
        )
        try await job.run(restore)
    }
}

private struct SimulatedSnapshotTools: SnapshotTools {
    unowned let world: OperatorWorld
    let disk: SimulatedDisk

    func facts(of path: String) async throws(OperatorError) -> SnapshotFacts {
        await world.sleep(world.delayOfAnswer())
        do throws(DiskError) {
            let story = SimulatedSnapshot(reading: try disk.read(path)).story
            return SnapshotFacts(hash: 0, hashRevision: story.revision, compactRevision: 0)
        } catch {
            throw OperatorError(.process, error.description)
        }
    }

    func rewind(
        _ base: String,
        _ deltas: String,
        to revision: Int64,
        as output: String
    ) async throws(OperatorError) {
        fatalError("the delta log is not simulated")
    }
}
