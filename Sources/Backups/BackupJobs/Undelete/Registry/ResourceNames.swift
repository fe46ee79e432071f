/// Resolves the names that kubectl takes for a resource: its kind, singular, plural or short name,
/// optionally followed by `.GROUP` or `.VERSION.GROUP`.
package struct ResourceNames {
    /// The built-in resources whose keys lack their group.
    private static let builtIn: Set<String> = [
        "certificatesigningrequests", "clusterrolebindings", "clusterroles", "configmaps",
        "controllerrevisions", "cronjobs", "csidrivers", "csinodes", "csistoragecapacities",
        "daemonsets", "deployments", "deviceclasses", "endpoints", "endpointslices", "events",
        "flowschemas", "horizontalpodautoscalers", "ingressclasses", "ingresses", "ipaddresses",
        "jobs", "leases", "limitranges", "mutatingwebhookconfigurations", "namespaces",
        "networkpolicies", "nodes", "persistentvolumeclaims", "persistentvolumes",
        "poddisruptionbudgets", "pods", "podtemplates", "priorityclasses",
        "prioritylevelconfigurations", "replicasets", "replicationcontrollers", "resourceclaims",
        "resourceclaimtemplates", "resourcequotas", "resourceslices", "rolebindings", "roles",
        "runtimeclasses", "secrets", "serviceaccounts", "servicecidrs", "services", "statefulsets",
        "storageclasses", "validatingadmissionpolicies", "validatingadmissionpolicybindings",
        "validatingwebhookconfigurations", "volumeattachments", "volumeattributesclasses",
    ]
    /// The groups of those resources that have a dot, as a CRD's group must.
    private static let builtInGroups: Set<String> = Set(
        [
            "admissionregistration", "certificates", "coordination", "discovery", "events",
            "flowcontrol.apiserver", "networking", "node", "rbac.authorization", "resource",
            "scheduling", "storage",
        ].map { $0 + ".k8s.io" }
    )
    /// By plural, so that `deploys` works like `deploy`.
    private static let aliases: [String: String] = [
        "apiservices": "apiservices.apiregistration.k8s.io", "cjs": "cronjobs", "cms": "configmaps",
        "crds": RegistryKey.definitions, "csrs": "certificatesigningrequests",
        "customresourcedefinitions": RegistryKey.definitions, "deploys": "deployments",
        "ds": "daemonsets", "eps": "endpoints", "evs": "events", "hpas": "horizontalpodautoscalers",
        "ings": "ingresses", "ips": "ipaddresses", "limits": "limitranges",
        "netpols": "networkpolicies", "nos": "nodes", "ns": "namespaces", "pcs": "priorityclasses",
        "pdbs": "poddisruptionbudgets", "pos": "pods", "pvcs": "persistentvolumeclaims",
        "pvs": "persistentvolumes", "quotas": "resourcequotas", "rcs": "replicationcontrollers",
        "rs": "replicasets", "sas": "serviceaccounts", "scs": "storageclasses",
        "sts": "statefulsets", "svcs": "services", "vacs": "volumeattributesclasses",
    ]

    /// The other names of each CRD, in lower case.
    private var custom: [String: [String]] = [:]

    package init() {}

    /// - Parameter definition: The name of a CRD.
    package mutating func add(_ definition: String, names: [String]) {
        custom[definition] = names.map { $0.lowercased() }
    }

    /// The built-in resource with this name, which takes precedence over a CRD's.
    static func builtIn(_ name: String) -> String? {
        let (word, group) = split(name)
        let resource = aliases[plural(of: word)] ?? plural(of: word)
        if resource.contains(".") {
            return group.isEmpty || resource.hasSuffix("." + group) ? resource : nil
        }
        let isBuiltInGroup = !group.contains(".") || builtInGroups.contains(group)
        return builtIn.contains(resource) && isBuiltInGroup ? resource : nil
    }

    /// The resources with this name, as in `RegistryKey.resource`. An unknown name gives a guess,
    /// since its CRD may be deleted or encrypted, or Kubernetes newer than the list above.
    package func resources(named name: String) -> [String] {
        if let resource = Self.builtIn(name) { return [resource] }
        let (word, group) = Self.split(name)
        let matches = custom.filter { definition, names in
            let own = definition.split(separator: ".", maxSplits: 1).map { String($0) }
            // kubectl also takes the beginning of a group.
            return (own[0] == word || names.contains(word)) && own.last?.hasPrefix(group) == true
        }
        let exact = matches.keys.filter { $0.drop { $0 != "." }.dropFirst() == group }
        guard matches.isEmpty else { return (exact.isEmpty ? Array(matches.keys) : exact).sorted() }
        let hasGroupInKey = group.contains(".") && !Self.builtInGroups.contains(group)
        return [Self.plural(of: word) + (hasGroupInKey ? "." + group : "")]
    }

    /// The keys that an object's owner may have: in the object's namespace, or in none.
    func keys(of owner: RegistryObject.Owner, in namespace: String?) -> [RegistryKey] {
        let group: String = owner.apiVersion.split(separator: "/").dropLast().joined()
        let names: [String] = [namespace.map { "\($0)/\(owner.name)" }, owner.name]
            .compactMap(\.self)
        return resources(named: "\(owner.kind).\(group)").flatMap { resource in
            names.compactMap { RegistryKey(resource: resource, name: $0) }
        }
    }

    private static func split(_ name: String) -> (word: String, group: String) {
        var words: [String] = name.lowercased().split(separator: ".").map { String($0) }
        let word = words.isEmpty ? "" : words.removeFirst()
        if let first = words.first, first.first == "v", first.dropFirst().first?.isNumber == true {
            words.removeFirst()
        }
        return (word, words.joined(separator: "."))
    }

    private static func plural(of word: String) -> String {
        if word.hasSuffix("ss") { return word + "es" }
        if word.hasSuffix("y"), let before = word.dropLast().last, !"aeiou".contains(before) {
            return word.dropLast() + "ies"
        }
        return word.hasSuffix("s") ? word : word + "s"
    }
}
