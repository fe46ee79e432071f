import ClusterAPI
import ClusterModel
import KubernetesAPI
import OperatorSimulator
import SimulationKit

/// Checks that a restore runs once, skips the old cluster's revisions, and saves the data that it
/// replaces.
extension KubernetesChecker {
    func operatorPlanned(_ plan: Plan) {
        checkPatience(of: plan)
        for step in plan.steps {
            switch step {
            case .rebuild(.keepOneSeed): world.stage.count(.oneSeedKept)
            case .rebuild(.makeRoom): world.stage.count(.roomMade)
            case .markForRemoval(let name, let departure) where departure.isForRestore == true:
                world.stage.count(.followerGivenUp)
                world.offerRoom(of: name)
            case .rebuild(.correctSeeds): world.stage.count(.seedsCorrected)
            case .rebuild(.skipReplacedData(let id)): skippedSafetyBackups.insert(id)
            case .markUpdated(let name) where world.store.get(.pods, name)?.hasSidecar == true:
                report(
                    Self.readiness,
                    "the rollout goes on after \(name), whose Pod is never ready"
                )
            default: break
            }
        }
    }

    /// Checks that a restore stops no serving quorum of a larger cluster before its seed has room.
    func checkRoom(in plan: Plan, _ seen: Observation) {
        checkLeftBehind(in: plan, seen)
        guard seen.seedAbsence?.cause == .noRoom, seen.spec.replicas >= 3,
            VoterSet(seen).hasQuorum
        else { return }
        for case .rebuild(.beginRestore(let restore)) in plan.steps {
            report(Self.edits, "restore \(restore.id) stops the quorum, but its seed has no room")
        }
    }

    /// Checks that a restore removes a member that it cannot stop only once nothing else is needed.
    private func checkLeftBehind(in plan: Plan, _ seen: Observation) {
        guard seen.seedAbsence == nil else { return }
        for case .markForRemoval(let name, let departure) in plan.steps
        where departure.isForRestore == true {
            world.stage.count(.absentMemberLeftBehind)
            if seen.seedBuild?.failure != nil || seen.seedBuild == nil {
                report(Self.edits, "a restore removes \(name) before its seed is built")
            }
            if seen.member(name)?.isRunning != false || !VoterSet(seen).hasQuorum {
                report(Self.quorum, "a restore removes \(name), which runs or leaves no quorum")
            }
        }
    }

    /// Checks that each seed's node is recorded, since the seed could not be fenced otherwise. The
    /// convergence check would miss this, because the simulated user declares every destroyed
    /// member lost.
    func operatorSaved(record new: Object, over old: Object) {
        guard let record = world.record, record.activity.recovery?.phase == .retiring,
            new["data", "epoch"] == old["data", "epoch"],
            old.clusterRecord?.activity.recovery?.phase == .building
        else { return }
        let nodes: String = new["data", "nodes"].stringValue ?? ""
        for seed in record.members where !nodes.contains("\"\(seed.name)\"") {
            report(Self.convergence, "the record has \(seed.name) as launched, but not its node")
        }
    }

    /// Returns whether this seed holds a restore's snapshot. A repeated restore does not count, so
    /// the writes that it drops are reported as lost.
    func restoreOpened(_ replica: Replica, replacing keys: [String], of members: [String]) -> Bool {
        let ids = world.snapshots.keys.filter { replica.story.store[$0] != nil }
        guard let id = ids.first, replacedKeys[id] == nil else { return false }
        replacedKeys[id] = (keys, members)
        world.stage.count(.restored)
        let first = replica.story.revision
        if first <= revision {
            report(Self.restores, "\(id) starts at revision \(first), after \(revision)")
        }
        revision = first
        return true
    }

    /// Checks that replaced keys are in a safety backup, unless a fault destroyed an old member's
    /// data. They may be in that of an earlier restore whose cluster never ran.
    func checkSafetyBackups() {
        let saved = Set(safetyBackups.values.flatMap(\.keys))
        for (id, old) in replacedKeys.sorted(by: { $0.key < $1.key }) {
            guard !skippedSafetyBackups.contains(id),
                old.members.allSatisfy({ world.volume(of: $0)?.isSound ?? true }),
                let key = old.keys.first(where: { !saved.contains($0) })
            else { continue }
            report(Self.restores, "\(key) is missing from the safety backup of \(id)")
        }
    }
}
