import ClusterAPI
import ClusterModel
import KubernetesAPI
import KubernetesModel

/// Decides every creation and deletion of a cluster's Pods and PVCs. The same state always gives
/// the same actions, and only `ObjectApplier` executes them.
///
/// A Pod runs an agent, which starts the member only on command. So upkeep only keeps Pods in
/// existence, and the cluster's planner alone decides what runs in them.
package func planObjects(_ state: ObjectState, for goal: ObjectGoal) -> [ObjectAction] {
    let actions = actions(for: goal, in: state)
    return state.record.isEphemeral ? actions.filter { !$0.change.isOfClaim } : actions
}

private func actions(for goal: ObjectGoal, in state: ObjectState) -> [ObjectAction] {
    switch goal {
    case .upkeep: return state.upkeep()
    case .rebuild: return state.agentsForRebuild()
    case .start(let member): return state.podForStart(of: member)
    case .stop(let member): return state.podForStop(of: member)
    case .trash(let member): return state.trash(member)
    case .releaseSeed(let seed, let isEmpty): return state.releaseSeed(seed, isEmpty: isEmpty)
    case .purge(let claim):
        let why = "its data is on every member and in a backup"
        return [ObjectAction(.deleteClaim(claim), for: claim.name, because: why)]
    case .deleteData(let claims):
        // A user may have copied the labels to another PVC, such as the backup store's.
        return claims.filter { $0.name.contains(state.record.uid) }.map { claim in
            ObjectAction(
                .deleteClaim(claim),
                for: claim.name,
                because: "spec.deletionPolicy is Delete"
            )
        }
    }
}

/// A member together with the record that its objects are built from.
private struct PlannedMember {
    let member: ClusterRecord.Member
    let record: ClusterRecord
    /// The member has no data worth keeping, so its PVC may be created or replaced.
    let isNew: Bool
    /// Why the member should have no Pod; nil if it needs one.
    var vacancy: String?
    /// The member's PVC is trashed, and is read for a safety backup.
    var isReplaced = false
}

extension ObjectState {
    fileprivate func upkeep() -> [ObjectAction] {
        let wanted = record.podNames
        let leftovers = members.keys.filter { !wanted.contains($0) }.sorted()
        let (all, count) = (plannedMembers, record.managedMembers.count)
        // Ordered by priority for scarce resources. A restore needs the work Pod before its seeds.
        let first = leftovers.flatMap(removeLeftover) + all.prefix(count).flatMap(maintain)
        return first + workUpkeep() + all.dropFirst(count).flatMap(maintain) + claimPatches
    }

    /// The members, followed by seeds and replaced members.
    private var plannedMembers: [PlannedMember] {
        var all = record.managedMembers.map { member in
            var planned = PlannedMember(
                member: member,
                record: record,
                isNew: !member.launched && !member.hasLog
            )
            if record.wantsNoPod(for: member.name) { planned.vacancy = "the seed needs its room" }
            if planned.isNew, !member.isVoter, quorumAwaitsRoom {
                planned.vacancy = "a voter may need its node"
            }
            return planned
        }
        if let next = record.clusterWithSeed {
            all += next.members.filter { record.member($0.name) == nil }.map { member in
                let vacancy = rival(of: member.name).map { "\($0) may need its room" }
                return PlannedMember(member: member, record: next, isNew: true, vacancy: vacancy)
            }
        }
        for old in record.replaced ?? [] {
            var former = record
            former.incarnation = old.incarnation
            former.members = old.members
            all += old.members.map {
                PlannedMember(member: $0, record: former, isNew: false, isReplaced: true)
            }
        }
        guard record.wantsNoPods else { return all }
        for index in all.indices { all[index].vacancy = "the cluster is stopped" }
        return all
    }

    /// The name of an unscheduled Pod that has priority over this seed's Pod.
    private func rival(of seed: String) -> String? {
        let first = record.activity.isStandby ? record.members.first?.name : record.seedNames.first
        if record.activity.recovery?.phase != .building,
            let old = record.members.first(where: {
                $0.id != nil && awaitsRoom($0) && !isLeftBehind($0)
            })
        {
            // The planner releases the other seeds. Their PVCs can be deleted only while they have
            // a Pod.
            let isKept =
                !record.activity.isStandby && seed != first && members[seed]?.pod?.nodeName != nil
            return isKept ? nil : old.name
        }
        guard let first, seed != first else { return nil }
        if let found = members[first], found.pod?.nodeName == nil { return first }
        return work?.pod.flatMap { $0.nodeName == nil ? $0.name : nil }
    }

    /// A restore removes this member once its first seed is built.
    private func isLeftBehind(_ member: ClusterRecord.Member) -> Bool {
        members[member.name]?.isNodeAway == true && record.activity.recovery == nil
            && !record.activity.isStandby && !quorumAwaitsRoom
    }

    /// A joining member's Pod may have taken a voter's node, and cannot join without that voter.
    private var quorumAwaitsRoom: Bool {
        let voters = record.voters
        return !VoterSet.isMajority(voters.count { !awaitsRoom($0) }, of: voters.count)
    }

    private func awaitsRoom(_ member: ClusterRecord.Member) -> Bool {
        guard let found = members[member.name], let claim = found.claim, !claim.isGoing,
            !claim.isTrashed
        else { return false }
        return found.pod?.nodeName == nil
    }

    private func removeLeftover(_ name: String) -> [ObjectAction] {
        let why = "\(name) is not a member"
        if let pod = members[name]?.pod {
            if pod.isTerminating || pod.isServingVoter { return [] }
            return [ObjectAction(.deletePod(pod), for: name, because: why)]
        }
        guard let claim = members[name]?.claim, !claim.isTerminating else { return [] }
        if claim.isUnbound {
            let why = "\(why), and it has no data"
            return [ObjectAction(.deleteClaim(claim), for: name, because: why)]
        }
        guard record.unusedSeeds?.contains(name) == true, !claim.isTrashed else { return [] }
        return [ObjectAction(.trashClaim(claim, at: now), for: name, because: "it was never used")]
    }

    private func maintain(_ planned: PlannedMember) -> [ObjectAction] {
        let name = planned.member.name
        guard let found = members[name] else { return [] }
        guard let pod = found.pod else {
            return mayCreate && planned.vacancy == nil ? create(planned, on: found.claim) : []
        }
        if pod.isTerminating { return [] }
        if !pod.isServingVoter, let why = reasonToDelete(pod, found, of: planned) {
            return [ObjectAction(.deletePod(pod), for: name, because: why)]
        }
        // The next plan deletes the Pod, which has shown that the volume is empty.
        if record.activity == .planned, !record.allowsNFS, found.isBlankNFS,
            let claim = found.claim, !claim.isGoing, hasOtherRequest(claim, of: name)
        {
            let why = "it is on NFS, and spec.storage has changed before the first start"
            return [ObjectAction(.deleteClaim(claim), for: name, because: why)]
        }
        let settings = template(of: planned.member, in: planned.record).settings
        var metadata = outdatedMetadata(of: pod, with: settings)
        let voter = String(objects(planned.record).isVoter(name))
        if pod.labels[MetadataKey.voter] != voter {
            metadata["labels", MetadataKey.voter] = .string(voter)
        }
        let port: String? = objects(planned.record).metricsPort(of: name).map { String($0) }
        if pod.labels[MetadataKey.metricsPort] != port {
            // The subscript would drop a null, which is what removes a label.
            var labels = metadata["labels"].fields
            labels[MetadataKey.metricsPort] = port.map(Object.string) ?? Object.null
            metadata["labels"] = .map(labels)
        }
        if pod.nodeName != nil, pod.labels[MetadataKey.incarnation] == nil {
            metadata["labels", MetadataKey.incarnation] = "\(planned.record.incarnation)"
        }
        return patches(for: pod, metadata)
    }

    private func create(_ planned: PlannedMember, on claim: ClaimView?) -> [ObjectAction] {
        let name = planned.member.name
        let why = "it has no Pod"
        let pod = createPod(name, like: planned.member, in: planned.record, because: why)
        if let claim {
            if claim.isTerminating { return [] }
            if planned.isNew, claim.isLost || isMisconfigured(claim, of: name) {
                let why = "it is unusable and holds no data"
                return [ObjectAction(.deleteClaim(claim), for: name, because: why)]
            }
            return claim.isLost || claim.isTrashed && !planned.isReplaced ? [] : [pod]
        }
        // An empty volume must never take the place of a launched member's.
        guard planned.isNew else { return [] }
        var new = objects(record).claim(of: name, .members(of: record), need: volumeNeed)
        if let revision {
            new["metadata", "annotations", MetadataKey.revision] = .string(String(revision))
        }
        return [ObjectAction(.createClaim(new), for: name, because: "\(name) is new"), pod]
    }

    private func reasonToDelete(_ pod: PodView, _ found: Member, of planned: PlannedMember)
        -> String?
    {
        if pod.hasEnded { return "it has ended" }
        guard let claim = found.claim, !claim.isGoing else {
            // In any other case, deleting the Pod would delete the data.
            return planned.isNew || !pod.container.hasStarted ? "its PVC is deleted or lost" : nil
        }
        if let vacancy = planned.vacancy {
            return found.isIdle || planned.isNew || !pod.container.isRunning ? vacancy : nil
        }
        if planned.isNew, isMisconfigured(claim, of: pod.name) {
            return "spec.storage has changed before its PVC was bound"
        }
        if planned.isNew, pod.nodeName == nil, claim.isUnbound,
            pod.isSpreadOverZones != (record.accepted.spec.zoneSpread == .required)
        {
            return "spec.zoneSpread has changed before it was scheduled"
        }
        // The start step replaces the other outdated Pods. A new member's does not wait for that:
        // its anti-affinity may keep the others from being scheduled.
        let canStart = pod.container.isRunning && !found.isUnusable && !planned.isNew
        guard !canStart, isOutdated(pod, of: planned.member, in: planned.record) else { return nil }
        return "its template has changed"
    }

    // MARK: - Steps

    fileprivate func podForStart(of name: String) -> [ObjectAction] {
        // Deleting the Pod of a terminating PVC would delete the data.
        guard let member = record.member(name), let pod = members[name]?.pod,
            members[name]?.claim?.isGoing == false, isOutdated(pod, of: member, in: record)
        else { return [] }
        return [ObjectAction(.deletePod(pod), for: name, because: "its template has changed")]
    }

    fileprivate func podForStop(of name: String) -> [ObjectAction] {
        guard let pod = members[name]?.pod else { return [] }
        return [ObjectAction(.deletePod(pod), for: name, because: "its agent is too old")]
    }

    fileprivate func trash(_ name: String) -> [ObjectAction] {
        var changes: [ObjectAction.Change] = []
        // The label comes first: it keeps upkeep from recreating the Pod.
        if let claim = members[name]?.claim { changes.append(.trashClaim(claim, at: now)) }
        let isKept = record.replacedMemberNames.contains(name)
        if let pod = members[name]?.pod, !pod.isTerminating, !isKept {
            changes.append(.deletePod(pod))
        }
        return changes.map { ObjectAction($0, for: name, because: "\(name) is no longer a member") }
    }

    fileprivate func releaseSeed(_ name: String, isEmpty: Bool) -> [ObjectAction] {
        guard record.seedNames.contains(name) else { return [] }
        var changes: [ObjectAction.Change] = []
        if let pod = members[name]?.pod, !pod.isTerminating { changes.append(.deletePod(pod)) }
        if let claim = members[name]?.claim, !claim.isTerminating {
            let hasNoData = isEmpty || claim.isUnbound
            changes.append(hasNoData ? .deleteClaim(claim) : .trashClaim(claim, at: now))
        }
        return changes.map {
            ObjectAction($0, for: name, because: "the new cluster does without it")
        }
    }

    // MARK: - A lost record

    /// `record` is a draft, whose one member supplies the template. If that differs from the
    /// rebuilt record's, the start step replaces the Pod.
    fileprivate func agentsForRebuild() -> [ObjectAction] {
        let model = record.members[0]
        return members.keys.sorted().compactMap { name -> ObjectAction? in
            guard members[name]?.claim?.isGoing == false else { return nil }
            guard let pod = members[name]?.pod else {
                return createPod(name, like: model, in: record, because: "its PVC must be read")
            }
            let isStuck = !pod.container.hasStarted && isOutdated(pod, of: model, in: record)
            guard pod.hasEnded || isStuck, !pod.isTerminating else { return nil }
            return ObjectAction(.deletePod(pod), for: name, because: "its agent does not run")
        }
    }

    // MARK: - Desired objects

    /// A merge patch for the Pod's `metadata`.
    func outdatedMetadata(of pod: PodView, with settings: ClusterSpec.Pod) -> Object {
        var metadata = CommonMetadata(record.accepted.spec, under: settings)
            .patch(labels: pod.labels, annotations: pod.annotations)
        // The EtcdCluster may have been deleted with `--cascade=orphan` and applied again.
        if !pod.hasOwner, record.ownsObjects { metadata["ownerReferences"] = [defaults.owner] }
        return metadata
    }

    func patches(for pod: PodView, _ metadata: Object) -> [ObjectAction] {
        if metadata.fields.isEmpty { return [] }
        let change = ObjectAction.Change.patchPod(pod, metadata: metadata)
        return [ObjectAction(change, for: pod.name, because: "its metadata is outdated")]
    }

    /// Covers PVCs without a Pod too: those of a stopped cluster, and the trash.
    private var claimPatches: [ObjectAction] {
        let wanted = CommonMetadata.keeping(record.accepted.spec)
        return claims.sorted { $0.name < $1.name }.compactMap { claim -> ObjectAction? in
            // A user may have copied the labels to another PVC.
            guard claim.name.contains(record.uid), !claim.isGoing else { return nil }
            let patch = wanted.patch(labels: claim.labels, annotations: claim.annotations)
            if patch.fields.isEmpty { return nil }
            return ObjectAction(
                .patchClaim(claim, metadata: patch),
                for: claim.member ?? record.workPodName,
                because: "its metadata is outdated"
            )
        }
    }

    private func objects(_ record: ClusterRecord) -> ClusterObjects {
        ClusterObjects(record, owner: defaults.owner)
    }

    private func template(of member: ClusterRecord.Member, in record: ClusterRecord) -> PodTemplate
    {
        PodTemplate(of: member, in: record, defaultImage: defaults.memberImage)
    }

    private func createPod(
        _ name: String,
        like member: ClusterRecord.Member,
        in record: ClusterRecord,
        because reason: String
    ) -> ObjectAction {
        let wanted = template(of: member, in: record)
        let claim = members[name]?.claim
        let pod = objects(record).pod(
            of: name,
            template: wanted,
            pullPolicy: defaults.pullPolicy,
            isPlaced: claim?.isUnbound == false && claim?.isEphemeral == false,
            hasBarredZone: hasBarredZone
        )
        let complete = defaults.addingPullSecrets(to: pod)
        return ObjectAction(.createPod(complete), for: name, because: reason)
    }

    private func isOutdated(
        _ pod: PodView,
        of member: ClusterRecord.Member,
        in record: ClusterRecord
    ) -> Bool {
        pod.fingerprint != template(of: member, in: record).fingerprint
    }

    /// The PVC was never bound, and the spec now asks for another size or class.
    func isMisconfigured(_ claim: ClaimView, of name: String) -> Bool {
        claim.isUnbound && hasOtherRequest(claim, of: name)
    }

    private func hasOtherRequest(_ claim: ClaimView, of name: String) -> Bool {
        let sizes: VolumeSizes =
            name == record.workPodName ? .work(of: record) : .members(of: record)
        let wanted = objects(record).claim(of: name, sizes)
        return claim.request != ClaimView(wanted).request
    }
}
