package import ClusterAPI
package import ClusterModel
import KubernetesAPI

/// The settings that the operator puts into every Pod of a cluster.
package struct PodDefaults: Sendable {
    /// The `ownerReferences` entry that names the EtcdCluster.
    var owner = Object.null
    var memberImage = ""
    var pullPolicy: String?
    var pullSecrets: [String] = []

    /// They are no part of `PodTemplate`, so a change of them recreates no Pod.
    func addingPullSecrets(to pod: Object) -> Object {
        let own = pod["spec", "imagePullSecrets"].items
        let named: [Object] = pullSecrets.map { ["name": .string($0)] }
        let missing = named.filter { !own.contains($0) }
        var result = pod
        if !missing.isEmpty { result["spec", "imagePullSecrets"] = .list(own + missing) }
        return result
    }
}

/// The input for planning a cluster's Pods and PVCs.
package struct ObjectState: Sendable {
    /// The objects of one member. Nil means that an uncached read found none.
    package struct Member: Sendable {
        package var pod: PodView?
        package var claim: ClaimView?
        /// The agent reports that no member process runs.
        package var isIdle = false
        /// The container runs, but the agent does not respond or cannot read the volume.
        package var isUnusable = false
        /// Its Pod waits for a node that is cordoned or lost, and not for room.
        package var isNodeAway = false
        /// The agent reports that the volume is on NFS, and has no data.
        package var isBlankNFS = false

        package init(pod: PodView? = nil, claim: ClaimView? = nil) {
            self.pod = pod
            self.claim = claim
        }
    }

    struct Work: Sendable {
        var pod: PodView?
        /// All work PVCs, trashed ones included.
        var claims: [ClaimView] = []
        /// A Secret or PVC that the Pod needs does not exist.
        var lacksMount = false
        /// The optional PVCs that do not exist.
        var missingClaims: Set<String> = []
        /// The next Pod runs where its store's PVC is, and not on the members' nodes.
        var followsStore = false
        /// A store's PVC is being deleted, and would go with the Pod.
        var holdsDeletedStore = false
        var isNodeDown = false
        var isReachable = false
        /// Why the agent is unreachable, once that has lasted for `spec.healing.replaceAfter`.
        var longAbsence: UnavailableReason?
        /// See `WorkState.renewalAge`.
        var renewalAge: Duration?
        var mayHoldSafetyBackup = true
        /// See `WorkState.isVolumeSpare`.
        var isVolumeSpare = false
        /// The next Pod gets a `spec.pod` that the members have not run with yet.
        var triesLatestSettings = false
    }

    package var record: ClusterRecord
    package var now: Timestamp
    /// By name. A member whose objects could not be read is left out, and nothing is done to it.
    package var members: [String: Member] = [:]
    /// All of the cluster's PVCs, from the cache. Only their metadata is planned from this.
    var claims: [ClaimView] = []
    var defaults = PodDefaults()
    /// Nil if the work Pod's objects could not be read.
    var work: Work?
    /// See `Zones.hasBarred`.
    var hasBarredZone = false
    /// False while a new cluster lacks its Secret or Services.
    var mayCreate = true
    /// `RecordRevisions.latest`.
    var revision: UInt64?
    /// The bytes that a new volume needs.
    var volumeNeed: Int64 = 0

    package init(_ record: ClusterRecord, at now: Timestamp) {
        self.record = record
        self.now = now
    }
}

extension ClusterRecord {
    /// Whether the cluster should have no Pods. A recovery needs the agents until it is canceled,
    /// and a planned stop until it has read the members' last writes.
    var wantsNoPods: Bool {
        activity.recovery == nil && plannedStop?.readsMembers != true
            && (desired != .up || accepted.spec.replicas == 0)
    }

    /// During an adoption, deleting the EtcdCluster must not take voters from the original members.
    var ownsObjects: Bool { adoption?.isActive != true }

    var budgetName: String { adoption?.budgetName ?? name }

    func wantsNoPod(for member: String) -> Bool {
        wantsNoPods || activity.recovery?.room?.members.contains(member) == true
    }

    /// Learners that may already be voters before the record says so.
    var promotableLearners: [Member] {
        members.filter { !$0.isVoter && $0.hasLog && $0.departure == nil }
    }

    /// The record of the cluster that a recovery is building; its members are the seeds.
    var clusterBeingBuilt: ClusterRecord? {
        guard let recovery = activity.recovery, recovery.phase == .building,
            let source = recovery.source
        else {
            return nil
        }
        return successor(from: source)
    }

    /// The cluster whose seeds need Pods and PVCs. Until they are built, a guess is enough.
    var clusterWithSeed: ClusterRecord? {
        if let built = clusterBeingBuilt { return built }
        if activity.isStandby { return activity.reservedSeed == nil ? nil : withCopies }
        guard activity.reservedSeed != nil, let voter = voters.first(where: { $0.launch != nil })
        else {
            return nil
        }
        return successor(like: voter.name, token: token)
    }

    /// The names of the members, and of those that a recovery builds, retires or has yet to back
    /// up.
    var podNames: Set<String> {
        var names = Set(managedMembers.map(\.name) + replacedMemberNames)
        names.formUnion(activity.recovery?.retiring ?? [])
        names.formUnion(clusterWithSeed?.members.map(\.name) ?? [])
        return names
    }
}
