import ClusterAPI

/// What does not return, and the commands that bring it back.
extension UndeletePlan {
    private static let maxListed = 20

    mutating func describeWhatIsLeft() {
        warnOfObjectsLeftOut()
        listOtherDeletions()
        describeOriginal()
    }

    private mutating func warnOfObjectsLeftOut() {
        let changed = evidence.differences.values.filter { $0.past != nil }
        for volume in changed.filter(\.key.isVolume).sorted(by: { $0.key.name < $1.key.name })
        where volume.isDeleted && returning[volume.key] == nil {
            guard let claim = volume.past?.volume?.claim, returning[claim] != nil else { continue }
            warn(
                "volume \(volume.key.name) of claim \(claim.qualifiedName) was deleted, and does "
                    + "not return; if its disk still exists, undelete the persistentvolume"
            )
        }
        let leased = changed.count { $0.isLeased && ($0.key == target || target.contains($0.key)) }
        if leased > 0 { warn("keys that expire, such as events, do not return (\(leased))") }
        if steps.contains(where: { $0.action == .keepRecreated }) {
            warn("the garbage collector deletes objects whose owner now has another UID")
        }
        if let failure = evidence.logFailure { warn("other deletions are not listed: \(failure)") }
        if evidence.own?.past?.isReadable == false {
            warn(
                "\(target) is encrypted or unreadable; if it returns with a deletionTimestamp, let "
                    + "that deletion finish, and name an earlier point with --to"
            )
        }
        if returning.isEmpty { return }
        warn("what was deleted outside etcd, such as disks and load balancers, does not return")
    }

    private mutating func listOtherDeletions() {
        let terminating = steps.filter { $0.action == .skipTerminating && $0.object.key != target }
        list(terminating.map(\.object.key), "were already being deleted at that point")
        guard let accident = evidence.accident else { return }
        let planned = Set(steps.map(\.object.key))
        var left: Set<RegistryKey> = []
        for (key, removal) in accident.removals
        where accident.isNear(removal.position) && !planned.contains(key) && key != target {
            // kube-apiserver registers the APIService of a CRD's group itself.
            if key.resource.hasPrefix("apiservices."), target.resource == RegistryKey.definitions {
                continue
            }
            let object = evidence.differences[key]
            // Without a difference, an object is in the same state as at the point.
            let isDeleted = object?.isDeleted ?? (removal.position.revision <= evidence.revision)
            let isOwned = object?.past?.owners.isEmpty == false
            // An owner is listed in place of its dependents, unless they hold data.
            let holdsData = key.resource == "persistentvolumeclaims"
            if isDeleted, object?.isLeased != true, holdsData || !removal.isDependent && !isOwned {
                left.insert(key)
            }
        }
        let keys = left.filter { !$0.containers.contains(where: left.contains) }
            .sorted { $0.path < $1.path }
        let encrypted = Set(
            keys.filter { evidence.differences[$0]?.past?.encryption.isEmpty == false }
        )
        list(
            keys.filter(encrypted.contains),
            "were deleted within a minute, and are encrypted, so their owners are unknown"
        )
        list(keys.filter { !encrypted.contains($0) }, "were also deleted within a minute")
    }

    private mutating func list(_ keys: [RegistryKey], _ what: String) {
        guard !keys.isEmpty else { return }
        var lines = ["these objects \(what). They do not return, unless you run:"]
        lines += keys.prefix(Self.maxListed).map { $0.undoing(with: command) }
        let rest = keys.dropFirst(Self.maxListed)
        if !rest.isEmpty { lines.append("# and \(rest.count) more; `backup log` lists them") }
        let byNamespace = Dictionary(grouping: keys) { $0.namespaceKey }
        for namespace in Set(rest.compactMap(\.namespaceKey)).sorted(by: { $0.name < $1.name })
            .prefix(5)
        {
            let starts = byNamespace[namespace]?.compactMap { evidence.accident?.removals[$0] }
            guard let first = starts?.min(by: { $0.position.revision < $1.position.revision })
            else { continue }
            let all = namespace.undoing(with: command, to: first.position.before)
            lines.append("\(all) # all that it has lost since")
        }
        notes.append(lines.joined(separator: "\n  "))
    }

    /// For a target that a GitOps tool, for example, has created again.
    private mutating func describeOriginal() {
        let isReplaced = evidence.own.map { $0.present != nil && $0.isRecreated } ?? false
        guard isReplaced || !evidence.earlier.isEmpty else { return }
        var choices: [String] = evidence.earlier.map { start in
            "\(target.undoing(with: command, to: start.before)) # earlier deletion at \(start.time)"
        }
        if isReplaced {
            let time: String =
                evidence.accident.map { " # deleted at \($0.deletion.start.time)" } ?? ""
            choices.append(target.undoing(with: command, to: evidence.point) + time)
        }
        let scope: String = target.namespace.map { " -n \($0.shellQuoted)" } ?? ""
        var lines: [String] = [
            "\(target) was created again after "
                + (isReplaced ? "its deletion, and the new one is kept" : "an earlier deletion")
                + ". To bring back the original:",
            "1. Pause the tool that creates it.",
            "2. Delete the new one if it exists, while kube-controller-manager runs. That deletes "
                + "its data too, so first set Retain on any volume that you need:",
            "  kubectl delete \(target.resource) \(target.name.shellQuoted)\(scope)",
            "3. Stop kube-controller-manager, and run" + (choices.count > 1 ? " one of:" : ":"),
        ]
        lines += choices.map { "  " + $0 }
        notes.append(lines.joined(separator: "\n  "))
    }
}

extension RegistryKey {
    /// The command that brings this object back.
    func undoing(with command: String, to point: String? = nil) -> String {
        let words: [String]? = point?.split(separator: "@").map { String($0).shellQuoted }
        return "\(command) \(resource.shellQuoted) \(qualifiedName.shellQuoted)"
            + (words.map { " --to " + $0.joined(separator: "@") } ?? "")
    }
}

extension RegistryChange.Position {
    var time: Timestamp { Timestamp(seconds: seconds) }
}
