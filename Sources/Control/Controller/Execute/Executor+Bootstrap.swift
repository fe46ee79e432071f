import ClusterAPI
import ClusterModel

extension Executor {
    func checkBinary(of spec: ClusterSpec) async throws(OperatorError) {
        let installed = programs.path(for: spec)
        _ = try await pinCurrentBinary(for: spec)
        if !spec.isEmbedded, spec.tls.client.allowPlaintext,
            let why = spec.plaintextProblem(with: try await programs.version(of: installed))
        {
            throw OperatorError(.refused, why, at: "spec.tls.client.allowPlaintext")
        }
        guard case .etcd(version: _?, _, _) = spec.engine,
            let why = spec.hindrance(of: try await programs.version(of: installed))
        else { return }
        throw OperatorError(.refused, why, at: "spec.engine.etcd.version")
    }

    /// Pins the installed binary, unless it is below the floor.
    func pinCurrentBinary(for spec: ClusterSpec) async throws(OperatorError) -> PinnedBinary {
        let installed = programs.path(for: spec)
        let pinned = try programs.pin(installed)
        guard spec.isEmbedded, await programs.release(of: pinned)?.isBelowFloor == true else {
            return pinned
        }
        throw OperatorError(
            .refused,
            "the installed etcd-member is from a release before \(MemberRelease.floor)",
            at: installed,
            remedy: "install the operator's release of it, or correct --member-binary"
        )
    }

    /// Saves the record of a new cluster, with addresses for `count` members.
    ///
    /// - Parameter complete: Changes the record before it is saved.
    func create(
        _ cluster: EtcdCluster,
        members count: Int,
        source: String,
        replacing planned: ClusterRecord?,
        _ complete: (inout ClusterRecord) -> Void = { _ in }
    ) async throws(OperatorError) -> ClusterRecord {
        let uid = planned?.uid ?? newUID()
        var predecessors = planned?.predecessors
        if planned == nil { predecessors = try await storage.predecessors(of: cluster) }
        let slots = try await placement.place(members: count, for: cluster.spec, uid: uid)
        var record = ClusterRecord(
            cluster: cluster.defaultingCompatibility(to: .newestEmbedded),
            uid: uid,
            token: "\(cluster.name.name)-\(uid)",
            slots: slots,
            source: source
        )
        if let planned {
            record.want(planned.desired)
            record.sourceFolder = planned.sourceFolder
            // What it took over as a standby does not apply to a restore, nor the reverse.
            if planned.activity.isStandby == (cluster.spec.standby != nil) {
                (record.defaults, record.inheritance) = (planned.defaults, planned.inheritance)
            }
        }
        record.predecessors = predecessors
        if cluster.spec.standby != nil {
            record.advance(.standBy(planned?.activity.reservedSeed))
            if let planned, planned.activity.isStandby { record.nextOrdinal = planned.nextOrdinal }
        }
        complete(&record)
        do throws(OperatorError) {
            try await storage.initialize(uid: uid)
            try await records.commit(record)
        } catch {
            if planned == nil { await placement.release(uid: uid) }
            throw error
        }
        await placement.reserve(record)
        return record
    }

    func create(external cluster: EtcdCluster, source: String) async throws(OperatorError)
        -> ClusterRecord
    {
        let runtime = placement.runtimeKind
        var record = ClusterRecord(external: cluster, uid: newUID(), source: source, on: runtime)
        record.predecessors = try await storage.predecessors(of: cluster)
        try await storage.initialize(uid: record.uid)
        try await records.commit(record)
        return record
    }
}

extension StepRun {
    /// Saves the phase `started`, after everything that could fail has succeeded.
    ///
    /// - Parameter restore: Gives the cluster its initial data.
    func begin(with restore: Recovery? = nil, _ prepare: (inout ClusterRecord) -> Void = { _ in })
        async throws(OperatorError)
    {
        var started = try await configured()
        started.inheritance = nil
        prepare(&started)
        started.advance(restore.map { .clone($0) } ?? .start)
        if restore == nil {
            started.beginEmptyTimeline(at: clocks.wallNow())
        } else {
            started.reserveSeed(at: clocks.wallNow())
            started.buildWithoutSurvivor(nonce: executor.newUID())
        }
        for member in started.members { try await memberData.stamp(member.name, in: started) }
        try await records.commit(started)
        await placement.reserve(started)
        record = started
    }

    /// The record of a planned cluster, with its members' configurations filled in.
    func configured(confirmsPlacement: Bool = true) async throws(OperatorError) -> ClusterRecord {
        let spec = record.applied.spec
        let pinned = try programs.pin(programs.path(for: spec))
        var next = record
        if confirmsPlacement { next.place(in: try await placement.confirmPlacement(of: record)) }
        let flags = MemberFlags(record: next, spec: spec)
        for member in next.members {
            let launch = MemberLaunchConfig(
                program: pinned.program,
                sha256: pinned.sha256,
                arguments: flags.arguments(member),
                spec: spec,
                trustHash: seen.trustHash
            )
            next.update(member.name) { $0.launch = launch }
        }
        return next
    }
}
