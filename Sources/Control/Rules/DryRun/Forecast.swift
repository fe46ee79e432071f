package import ClusterAPI
package import ClusterModel

/// The predicted effect of a spec edit, from a dry run of the planning rules.
package struct Forecast: Hashable, Sendable {
    /// The fields that would change, in schema order.
    package let changes: [SpecDifference]
    /// Why the edit would be rejected; empty if it is valid.
    package let problems: [SpecProblem]
    /// The steps that the operator would take, in order, if all members are healthy.
    package let acts: [DryRun.SimulatedStep]
    /// Why the change would be delayed or cannot be predicted; nil otherwise.
    package let reservation: String?
    /// The client URLs afterwards; nil if they stay the same.
    package private(set) var newEndpoints: [String]?
    /// Clients are refused while a member restarts, because the others are not a quorum.
    package private(set) var interruptsService = false

    /// - Parameters:
    ///   - wanted: The edited resource, with defaults applied.
    ///   - status: The cluster's last reported status.
    ///   - problems: The result of `Schema.problems(of:)` for the edit.
    package init(
        of wanted: EtcdCluster,
        for record: ClusterRecord,
        _ status: ClusterStatus?,
        problems: [SpecProblem],
        at now: Timestamp
    ) {
        changes = SpecDifference.between(record.accepted, wanted, of: record)
        self.problems = problems
        guard problems.isEmpty else {
            (acts, reservation) = ([], nil)
            return
        }
        if let why = record.doubt {
            (acts, reservation) = ([], why)
            return
        }
        // No edit reaches the members of an external etcd.
        if record.isExternal {
            (acts, reservation) = ([], nil)
            return
        }
        var awake = record
        awake.want(.up)
        var dryRun = DryRun(of: awake, ledBy: status?.leader, at: now)
        if let auth = status?.auth { dryRun.seen.auth = AuthObservation(isEnabled: auth.enabled) }
        dryRun.accept(wanted.spec)
        acts = dryRun.run()
        let endpoints = dryRun.record.members.map(\.clientURL)
        if Set(endpoints) != Set(record.staying.map(\.clientURL)) { newEndpoints = endpoints }
        interruptsService = dryRun.losesQuorum && wanted.spec.replicas > 0
        let away = (status?.members ?? []).filter { $0.health != .healthy }.map(\.name)
        awake.accept(wanted)
        let changesEngine = wanted.spec.isEmbedded != record.applied.spec.isEmbedded
        reservation =
            if let ignored = awake.spentRestoreWarning {
                ignored
            } else if let step = dryRun.surprise {
                "the dry run cannot predict the steps after \"\(step)\""
            } else if record.desired == .down {
                "the cluster is down; the change takes effect after `etcd-operator up`"
            } else if !away.isEmpty, !acts.isEmpty {
                "\(away.joined(separator: ", ")) must become healthy first"
            } else if changesEngine {
                wanted.spec.quotaHoldWarning(forDatabaseOf: status?.dbSize)
            } else {
                nil
            }
    }

    /// From the first step to the last. Members with much data to copy take longer.
    package var duration: Duration { acts.last?.after ?? .zero }
}

extension ClusterRecord {
    /// Why a dry run cannot predict an edit's steps; nil if it can.
    fileprivate var doubt: String? {
        if desired == .deleted { return "the cluster is being deleted" }
        if activity.recovery != nil {
            return "a recovery or restore is in progress; the change takes effect afterwards"
        }
        return activity.hasBootstrapped
            ? nil : "the cluster is not bootstrapped yet; it will start with this spec"
    }
}
