/// Whether old objects are safe in today's cluster.
extension UndeletePlan {
    mutating func check(against live: LiveObjects) {
        if evidence.own?.past?.isTerminating == true {
            refuse(
                .terminating,
                "\(target) was already being deleted at that point, so Kubernetes would delete it "
                    + "again; name an earlier point with --to, or add --allow terminating"
            )
        }
        let written = self.written
        for volume in written where volume.key.isVolume { checkVolume(volume, live) }
        let byResource = Dictionary(grouping: written, by: \.key.resource)
        for (resource, objects) in byResource.sorted(by: { $0.key < $1.key }) {
            checkEncryption(of: objects, live.encryptions[resource] ?? [])
            checkVersions(of: objects, live)
        }
        checkAddresses(of: byResource["services"] ?? [], live)
        if let past = returning[target], !keepsOwner(past, of: target, live),
            let owner = past.owners.first
        {
            warn(
                "the garbage collector will delete \(target) again, because its owner "
                    + "\(owner.kind) \(owner.name) is deleted or has another UID; undelete "
                    + "that first"
            )
        }
    }

    private mutating func refuse(_ risk: Risk, _ text: String) {
        if allowed.contains(risk) {
            warn("allowed: \(text.prefix { $0 != ";" })")
        } else {
            refusals.append(text)
        }
    }

    private mutating func checkVolume(_ object: RegistryDifference, _ live: LiveObjects) {
        let name = object.key.name
        let patch =
            "`kubectl patch pv \(name) -p "
            + #"'{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`"#
        let override =
            "add --allow volume, and run \(patch) before you start kube-controller-manager"
        guard let volume = object.past?.volume else {
            refuse(
                .volume,
                "volume \(name) is encrypted, so it is unknown whether Kubernetes would erase its "
                    + "disk; \(override)"
            )
            return
        }
        guard volume.isReclaimed, let claim = volume.claim, let uid = volume.claimUID,
            let problem = problem(withClaim: claim, uid: uid, live)
        else { return }
        refuse(
            .volume,
            "Kubernetes may erase the disk of volume \(name), because its reclaim policy is not "
                + "Retain and its claim \(claim.qualifiedName) \(problem.what); "
                + (problem.undo.map { "first run `\($0.undoing(with: command))`, or " } ?? "")
                + override
        )
    }

    /// Why a claim does not protect its volume, and the object whose return would change that.
    private func problem(withClaim key: RegistryKey, uid: String, _ live: LiveObjects)
        -> (what: String, undo: RegistryKey?)?
    {
        if let namespace = key.namespaceKey {
            let current = state(of: namespace, live)
            let isGone = current == nil && state(of: key, live) == nil
            if isGone || current?.isTerminating == true {
                return ("is in a deleted namespace", namespace)
            }
        }
        guard let claim = state(of: key, live) else { return ("is deleted", key) }
        guard claim.isReadable else { return ("is encrypted", nil) }
        guard claim.uid == uid else { return ("is a new one, with another UID", nil) }
        if claim.isTerminating == true { return ("is being deleted", key) }
        return keepsOwner(claim, of: key, live)
            ? nil : ("has lost its owner, which you can undelete first", nil)
    }

    /// An object's state once the plan is written.
    private func state(of key: RegistryKey, _ live: LiveObjects) -> RegistryObject? {
        returning[key] ?? live.objects[key]
    }

    /// Whether the garbage collector leaves an object alone.
    private func keepsOwner(_ object: RegistryObject, of key: RegistryKey, _ live: LiveObjects)
        -> Bool
    {
        object.owners.isEmpty
            || object.owners.contains { owner in
                // The CRD of an owner that returns may be deleted, and then its key is a guess.
                let found: [RegistryObject] = live.names.keys(of: owner, in: key.namespace)
                    .compactMap { state(of: $0, live) }
                return found.contains {
                    $0.uid ?? owner.uid == owner.uid && $0.isTerminating != true
                }
                    || returning.values.contains { $0.uid == owner.uid && $0.isTerminating != true }
            }
    }

    /// One value that kube-apiserver cannot read breaks every list of its resource.
    private mutating func checkEncryption(of objects: [RegistryDifference], _ live: Set<String>) {
        let groups = Dictionary(grouping: objects) { $0.past?.encryption ?? "" }
        for (prefix, group) in groups.sorted(by: { $0.key < $1.key }) {
            let (names, resource) = (Self.list(group.map(\.key)), group[0].key.resource)
            if !live.isEmpty, !live.contains(prefix) {
                let (how, provider) =
                    prefix.isEmpty
                    ? ("is not encrypted, unlike all", "the identity provider")
                    : ("is encrypted with \(prefix), unlike all", "that key")
                refuse(
                    .unreadable,
                    "\(names) \(how) other \(resource), so kube-apiserver may fail to list them, "
                        + "or to start; make sure that every kube-apiserver's "
                        + "EncryptionConfiguration has \(provider), then add --allow unreadable"
                )
            } else if !prefix.isEmpty, live.isEmpty || prefix.hasPrefix("k8s:enc:kms:") {
                warn(
                    "cannot tell whether kube-apiserver still has the key of \(names) (\(prefix)); "
                        + "if `kubectl get \(resource) -A` fails afterwards, go back"
                )
            }
        }
    }

    private mutating func checkVersions(of objects: [RegistryDifference], _ live: LiveObjects) {
        guard let key = objects[0].key.definition, returning[key] == nil,
            let definition = live.objects[key]
        else { return }
        let groups = Dictionary(grouping: objects) { $0.past?.version ?? "" }
        for (version, group) in groups.sorted(by: { $0.key < $1.key }) {
            let names = Self.list(group.map(\.key))
            if let versions = definition.definition?.versions, !version.isEmpty {
                guard !versions.contains(version) else { continue }
                refuse(
                    .unreadable,
                    "\(names) is stored in version \(version), which its CRD lacks, so "
                        + "kube-apiserver could not list \(key.name); add that version to the "
                        + "CRD's spec.versions first, or add --allow unreadable"
                )
            } else if evidence.differences[key] != nil {
                warn(
                    "cannot tell whether the changed CRD still has the version of \(names); if "
                        + "`kubectl get \(key.name) -A` fails afterwards, go back"
                )
            }
        }
    }

    private mutating func checkAddresses(of services: [RegistryDifference], _ live: LiveObjects) {
        let others = live.services.filter { returning[$0.key] == nil }
        var holders: [String: RegistryKey] = [:]
        for (key, object) in others { for address in object.addresses { holders[address] = key } }
        for service in services {
            for address in service.past?.addresses ?? [] {
                guard let holder = holders[address] else { continue }
                warn(
                    "Service \(service.key.qualifiedName) returns with \(address), which Service "
                        + "\(holder.qualifiedName) has taken; delete one of them, and create "
                        + "it again"
                )
            }
        }
        let objects: [RegistryObject] = services.compactMap(\.past) + others.map(\.object)
        if !services.isEmpty, objects.contains(where: { !$0.isReadable }) {
            warn("check that no other Service has taken a restored one's cluster IP or node port")
        }
    }

    private static func list(_ keys: [RegistryKey]) -> String {
        "\(keys[0])" + (keys.count > 1 ? " (like \(keys.count - 1) more)" : "")
    }
}
