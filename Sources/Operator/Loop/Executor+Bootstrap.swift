import ClusterAPI
import Planning

/// Clusters that were not there before: what is written down of them until the first start.
extension Executor {
    func checkProgram(of spec: ClusterSpec) async throws(OperatorError) {
        let path = program(of: spec)
        _ = try programs.pin(path)
        guard case .etcd(version: _?, _) = spec.engine,
            let why = spec.hindrance(of: try await programs.version(of: path))
        else { return }
        throw OperatorError(.refused, why, at: "spec.engine.etcd.version")
    }

    /// Writes down a cluster that was not there before, with ports for so many members.
    ///
    /// - Parameter change: What else is known of it.
    func create(
        _ cluster: EtcdCluster,
        members count: Int,
        source: String,
        insteadOf planned: ClusterRecord?,
        _ change: (inout ClusterRecord) -> Void = { _ in }
    ) throws(OperatorError) -> ClusterRecord {
        let uid = planned?.uid ?? newUID()
        let predecessors =
            if let planned { planned.predecessors } else { try formerUIDs(of: cluster) }
        let slots = try ports.allocate(count, in: cluster.spec.network, uid: uid)
        var record = ClusterRecord(
            cluster: cluster,
            uid: uid,
            token: "\(cluster.name.name)-\(uid)",
            slots: slots,
            source: source
        )
        if let planned {
            record.want(planned.desired)
            record.sourceFolder = planned.sourceFolder
        }
        record.predecessors = predecessors
        change(&record)
        do throws(OperatorError) {
            try directory.writeSentinel(uid)
            try directory.save(record)
        } catch {
            if planned == nil { ports.release(uid: uid) }
            throw error
        }
        ports.reserve(record)
        return record
    }

    /// The uids of clusters that had this one's name. Whoever is not known to be deleted may only
    /// have lost the state directory: members on disks of their own outlive that, and know more
    /// than any backup (safety rule 11).
    private func formerUIDs(of cluster: EtcdCluster) throws(OperatorError) -> [String]? {
        let deleted = try directory.deletedBefore(trash: trash)
        let others = try directory.membersElsewhere(
            on: cluster.spec.storage.paths,
            except: deleted
        )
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

    /// Everything that could fail is tried before `started` is written.
    ///
    /// - Parameter restore: What the cluster begins with instead of nothing.
    func begin(
        _ record: inout ClusterRecord,
        with restore: ((ClusterRecord) -> Recovery)? = nil
    ) throws(OperatorError) {
        let spec = record.applied.spec
        let pinned = try programs.pin(program(of: spec))
        var started = record
        started.place(in: try freeSlots(record))
        let flags = MemberFlags(record: started, spec: spec)
        for member in started.members {
            let launch = LaunchRecord(
                program: pinned.program,
                sha256: pinned.sha256,
                arguments: flags.arguments(member),
                restartedAt: spec.restartedAt
            )
            started.update(member.name) { $0.launch = launch }
        }
        started.phase = .started
        started.recovery = restore?(started)
        for member in started.members { try stamp(member.name, started) }
        try directory.save(started)
        ports.reserve(started)
        record = started
    }

    /// The ports of a cluster of which nothing was started yet: those of the record, or others if
    /// we chose them ourselves and somebody has taken one since.
    private func freeSlots(
        _ record: ClusterRecord
    ) throws(OperatorError) -> [ClusterRecord.Slot] {
        do throws(OperatorError) {
            try ports.probe(record.slots)
            return record.slots
        } catch {
            let network = record.applied.spec.network
            guard error.code == .portInUse, network.basePort == 0 else { throw error }
            return try ports.allocate(record.slots.count, in: network, uid: record.uid)
        }
    }
}
