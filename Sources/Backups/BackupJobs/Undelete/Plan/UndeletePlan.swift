import Controller

/// Chooses the objects that `undelete` writes, and refuses those that would harm today's cluster.
package struct UndeletePlan {
    /// A reason to refuse, which `--allow` overrides.
    package enum Risk: String, CaseIterable, Sendable {
        case volume, unreadable, terminating
    }

    package enum Action: String, Sendable {
        case restore
        case cancelDeletion = "cancel deletion"
        case keepRecreated = "keep: created since"
        case keepModified = "keep: modified since"
        case skip = "skip: namespace or CRD is deleted"
        case skipTerminating = "skip: was already being deleted"

        package var writes: Bool { self == .restore || self == .cancelDeletion }
    }

    package struct Step {
        package var object: RegistryDifference
        package var action: Action
        /// The number of owners between the object and the target or its contents.
        var depth = 0
    }

    /// In key order.
    package private(set) var steps: [Step] = []
    /// Nothing may be written if there is one.
    package var refusals: [String] = []
    package private(set) var warnings: [String] = []
    /// Lists of other deletions, with commands.
    package var notes: [String] = []

    let evidence: UndeleteEvidence
    let allowed: Set<Risk>
    /// The start of an `undelete` command, for advice.
    let command: String
    /// The past state of the objects that are written.
    private(set) var returning: [RegistryKey: RegistryObject] = [:]

    var target: RegistryKey { evidence.target }

    package init(
        _ evidence: UndeleteEvidence,
        allowing allowed: Set<Risk>,
        in source: some RegistrySource,
        command: String
    ) async throws {
        (self.evidence, self.allowed, self.command) = (evidence, allowed, command)
        select()
        let old = steps.filter { $0.action.writes }.map(\.object)
        let live = try await LiveObjects(around: old, target: target, in: source)
        skipObjectsOfDeletedContainers(live)
        keepRetain()
        for step in steps where step.action.writes { returning[step.object.key] = step.object.past }
        check(against: live)
        describeWhatIsLeft()
    }

    /// In the order of writing. Dependents come before their owners, so that a second run still
    /// finds the way to them if this one is interrupted.
    package var written: [RegistryDifference] {
        steps.filter { $0.action.writes }.sorted { $0.depth > $1.depth }.map(\.object)
    }

    /// Whether the plan overwrites objects, whose deletion is still in progress.
    package var cancelsDeletions: Bool { steps.contains { $0.action == .cancelDeletion } }

    mutating func warn(_ text: String) {
        if !warnings.contains(text) { warnings.append(text) }
    }

    private mutating func select() {
        var dependents: [String: [RegistryDifference]] = [:]
        for object in evidence.differences.values where object.past != nil && !object.isLeased {
            if object.key == target || target.contains(object.key) {
                steps.append(Step(object: object, action: action(for: object)))
            } else if object.isDeleted {
                for uid in owners(of: object) { dependents[uid, default: []].append(object) }
            }
        }
        var (selected, next): (Set<RegistryKey>, Int) = ([], 0)
        while next < steps.count {
            let owner = steps[next]
            next += 1
            guard owner.action.writes, let uid = owner.object.past?.uid else { continue }
            for object in dependents[uid] ?? [] where selected.insert(object.key).inserted {
                steps.append(
                    Step(object: object, action: action(for: object), depth: owner.depth + 1)
                )
            }
        }
        steps = steps.map { ($0.object.key.path, $0) }.sorted { $0.0 < $1.0 }.map(\.1)
    }

    /// The UIDs of the owners that an object kept to the end, as opposed to having been orphaned.
    private func owners(of object: RegistryDifference) -> [String] {
        let past = object.past?.owners ?? []
        let last = object.present ?? evidence.accident?.lastSeen[object.key]
        let isSame = last?.uid == object.past?.uid
        return past.filter { !isSame || last?.owners.contains($0) != false }.map(\.uid)
    }

    private func action(for object: RegistryDifference) -> Action {
        if object.present != nil, object.isRecreated { return .keepRecreated }
        if object.past?.isTerminating == true {
            let isWanted = object.key == target || allowed.contains(.terminating)
            return object.present == nil && isWanted ? .restore : .skipTerminating
        }
        guard let present = object.present else { return .restore }
        // In a terminating namespace or CRD, an encrypted object was changed by that deletion.
        let isTerminating: Bool? = present.isTerminating ?? evidence.own?.present?.isTerminating
        return isTerminating == true ? .cancelDeletion : .keepModified
    }

    private mutating func skipObjectsOfDeletedContainers(_ live: LiveObjects) {
        var restored = Set(steps.filter { $0.action.writes }.map(\.object.key))
        // A namespace may own a CRD, and a custom object a namespace.
        let order = steps.indices.sorted { steps[$0].depth < steps[$1].depth }
        for index in order where steps[index].action.writes {
            let lost = steps[index].object.key.containers.first { key in
                let isDeleted =
                    evidence.differences[key]?.isDeleted == true
                    || live.objects[key]?.isTerminating == true
                return isDeleted && !restored.contains(key)
            }
            guard let lost else { continue }
            steps[index].action = .skip
            restored.remove(steps[index].object.key)
            // The refusal of a terminating target has better advice.
            if lost == target, evidence.own?.isRecreated != true { continue }
            warn(
                lost == target
                    ? "\(lost) is being deleted; run this command again once it is gone"
                    : "\(lost) is deleted too; undelete it, then run this command again"
            )
        }
    }

    /// An administrator who sets `Retain` on a volume that is being deleted means to save its disk.
    private mutating func keepRetain() {
        for index in steps.indices where steps[index].action.writes {
            let object = steps[index].object
            let isRetained: Bool =
                object.present?.volume.map { !$0.isReclaimed }
                ?? evidence.retained.contains(object.key)
            guard object.past?.volume?.isReclaimed == true, isRetained else { continue }
            steps[index].object.past?.volume?.isReclaimed = false
            steps[index].object.pastValue = { () throws(OperatorError) in
                RegistryObject.retained(try object.pastValue())
            }
            warn("volume \(object.key.name) keeps the reclaim policy Retain, which was set later")
        }
    }
}
