package import ClusterAPI
import ClusterModel
import Controller
package import KubernetesAPI
import KubernetesModel

/// The objects that adopt a StatefulSet, and what a user should know before applying them.
package struct AdoptionPlan: Sendable {
    package let cluster: EtcdCluster
    /// Certificates that were issued for the new members.
    package let secrets: [Object]
    package let found: [String]
    /// Settings that the cluster will not have.
    package let omitted: [String]
    package let steps: [String]
    /// The effects that clients will notice.
    package let effects: [String]
    /// How the other objects of the StatefulSet's Helm release will behave after the adoption.
    package let neighbors: [String]
    package let warnings: [String]

    /// Throws if the adoption cannot work.
    package static func make(
        for source: SourceCluster,
        _ report: SourceCluster.Report,
        at now: Timestamp
    ) async throws -> AdoptionPlan {
        var builder = PlanBuilder(source, report)
        return try await builder.build(at: now)
    }

    /// The manifests to apply, with the EtcdCluster last.
    ///
    /// - Parameter account: The operator's service account, which is allowed to scale this one
    ///   StatefulSet.
    package func manifests(for account: (namespace: String, name: String)) -> [FieldTree] {
        let group = "rbac.authorization.k8s.io"
        let name = Object.string("\(cluster.name.name)-adoption")
        let rule: Object = [
            "apiGroups": ["apps"], "resources": ["statefulsets"], "verbs": ["get", "patch"],
            "resourceNames": [.string(cluster.spec.adoption.statefulSet ?? "")],
        ]
        let role: Object = [
            "apiVersion": "\(group)/v1", "kind": "Role", "metadata": ["name": name],
            "rules": [rule],
        ]
        let subject: Object = [
            "kind": "ServiceAccount", "name": .string(account.name),
            "namespace": .string(account.namespace),
        ]
        let binding: Object = [
            "apiVersion": "\(group)/v1", "kind": "RoleBinding", "metadata": ["name": name],
            "roleRef": ["apiGroup": .string(group), "kind": "Role", "name": name],
            "subjects": [subject],
        ]
        let others = ([role, binding] + secrets).map { object in
            var labeled = object
            labeled["metadata", "namespace"] = .string(cluster.name.namespace)
            labeled["metadata", "labels", "etcd-operator.dev/cluster"] = .string(cluster.name.name)
            return labeled.tree
        }
        return others + [cluster.briefWithChoices]
    }
}

private struct PlanBuilder {
    private let source: SourceCluster
    private let report: SourceCluster.Report
    private let name: ClusterName
    private var draft: SpecDraft

    init(_ source: SourceCluster, _ report: SourceCluster.Report) {
        self.source = source
        self.report = report
        let statefulSet = source.statefulSet
        name = ClusterName(
            namespace: statefulSet.namespace,
            name: source.options.name ?? statefulSet.name
        )
        let replicas = source.options.replicas ?? statefulSet.replicas
        draft = SpecDraft(statefulSet, source.etcd, replicas: replicas)
    }

    private var statefulSet: Object { source.statefulSet }

    mutating func build(at now: Timestamp) async throws -> AdoptionPlan {
        // The checks of the objects come first, and need only a rough spec.
        var adoption = try await check(try decoded().cluster)
        let endpoint = try endpoint(of: adoption, at: now)
        adoption.clientPort = endpoint.port
        let services = try await source.namespace.list(.services).filter(adoption.serves)
        if let namesake = services.first(where: { $0.name == name.name }) {
            draft.translate(service: namesake, of: adoption)
        }
        draft.spec["adopt"] = [
            "statefulSet": .string(statefulSet.name),
            "endpoint": "\(endpoint.scheme)://\(endpoint.host):\(endpoint.port)",
            "action": .string(source.options.action.rawValue),
        ]
        chooseEngine()
        let secrets = try await translateSecurity(endpoint, at: now)
        let (cluster, advice) = try decoded()
        _ = try await check(cluster)
        try checkVersions(for: cluster.spec)
        try await checkQuotas(forMembers: max(cluster.spec.replicas, 2))
        let release = try await OriginalRelease(
            of: adoption,
            services: services,
            in: source.namespace
        )
        let warnings: [String?] = [
            release.warning, divergenceWarning(cluster.spec),
            cluster.spec.quotaHoldWarning(forDatabaseOf: report.dbSize),
        ]
        return AdoptionPlan(
            cluster: cluster,
            secrets: secrets,
            found: found(services, endpoint),
            omitted: draft.omitted,
            steps: steps(cluster.spec, services, secrets),
            effects: effects(cluster.spec, adoption),
            neighbors: try await release.forecast(),
            warnings: warnings.compactMap(\.self) + advice
        )
    }

    // MARK: - The spec

    private func decoded() throws -> (cluster: EtcdCluster, warnings: [String]) {
        var object = Object.named(name.name, in: name.namespace)
        object["spec"] = draft.spec
        let result = EtcdCluster.decode(served: object.tree)
        guard let cluster = result.resource else {
            let problems = result.errors.map { "\($0.path): \($0.message)" }
            throw refusal(problems.joined(separator: "; "), remedy: "")
        }
        return (cluster, result.warnings.map { "\($0.path): \($0.message)" })
    }

    private func check(_ cluster: EtcdCluster) async throws -> Adoption {
        try await AdoptionCheck(for: cluster, api: source.namespace.api).adoption(of: statefulSet)
    }

    /// The client URL of the first Pod, under a name that the operator can resolve and verify.
    private func endpoint(of adoption: Adoption, at now: Timestamp) throws -> MemberURL {
        let namespace = name.namespace
        // The domain matters only for members with short names.
        let choices = try ["\(namespace).svc", "\(namespace).svc.cluster.local", namespace].map {
            try clientURLs(of: adoption, domain: $0)
        }
        guard let certificates = source.certificates, choices[0][0].scheme == "https" else {
            return choices[0][0]
        }
        let hosts = choices.map { $0.map(\.host) }
        return choices[try certificates.firstCovered(among: hosts, at: now.seconds)][0]
    }

    /// The URLs that the operator would record, by ordinal.
    private func clientURLs(of adoption: Adoption, domain: String) throws -> [MemberURL] {
        let host = "\(adoption.podName(0)).\(adoption.headlessService).\(domain)"
        let list: MemberList
        do throws(Adoption.Mismatch) {
            list = try adoption.match(
                report.list,
                toPods: statefulSet.replicas,
                in: name.namespace,
                endpoint: source.clientURL(host: host)
            )
        } catch {
            throw refusal(error.description, remedy: "")
        }
        return try list.entries.map { entry -> MemberURL in
            guard !entry.isLearner, let url = entry.clientURLs.first.flatMap({ MemberURL($0) })
            else {
                throw refusal("a member is joining", remedy: "start and promote it, or remove it")
            }
            for text in entry.clientURLs + entry.peerURLs.prefix(1)
            where !text.hasPrefix("http://") && !text.hasPrefix("https://") {
                throw refusal(
                    "member \(entry.name) has the unsupported URL \(text)",
                    remedy: snapshotRemedy
                )
            }
            return url
        }
    }

    private mutating func chooseEngine() {
        let line = (report.versions.min() ?? .oldestEmbedded).line
        if let image = source.options.etcdImage {
            let version = Object.string(source.options.etcdVersion ?? line)
            draft.spec["engine"] = [
                "type": "etcd", "etcd": ["image": .string(image), "version": version],
            ]
        } else if EtcdVersion.embedded.contains(where: { $0.line == line }) {
            // For an unknown version, `checkVersions` reports the problem.
            draft.spec["engine", "embedded", "compatibility"] = .string(line)
        }
    }

    private func checkVersions(for spec: ClusterSpec) throws {
        var version = spec.embeddedVersion
        if case .etcd(let stated?, _, _) = spec.engine {
            version = EtcdVersion(stated) ?? EtcdVersion("\(stated).0")
        }
        let transition = Transition(
            from: spec,
            to: spec,
            running: report.versions,
            program: version.map { .version($0) }
        )
        guard let problem = EtcdCluster.schema.problems(of: transition).first else { return }
        throw refusal(problem.message, remedy: spec.isEmbedded ? "or pass --etcd-image" : "")
    }

    /// All new members join before an original one leaves. Only the counts of objects are checked.
    private func checkQuotas(forMembers needed: Int) async throws {
        let resource = APIResource(plural: "resourcequotas", kind: "ResourceQuota")
        // The user may lack the permission, which the adoption itself does not need.
        let quotas = (try? await source.namespace.list(resource)) ?? []
        let keys = ["pods", "persistentvolumeclaims"].flatMap { [$0, "count/\($0)"] }
        for quota in quotas
        where quota["spec", "scopes"].isNull && quota["spec", "scopeSelector"].isNull {
            for key in keys {
                guard let limit = Int(quota["status", "hard", key].stringValue ?? ""),
                    let used = Int(quota["status", "used", key].stringValue ?? ""),
                    used + needed > limit
                else { continue }
                throw refusal(
                    "ResourceQuota \(quota.name) limits \(key) to \(limit), and \(used) are in use",
                    remedy: "raise it to at least \(used + needed) for the new members"
                )
            }
        }
    }

    /// Each member checks permissions when it applies a write, and newer releases check more.
    private func divergenceWarning(_ spec: ClusterSpec) -> String? {
        // Root's certificate needs no login, so authentication may be on even if no login was
        // required.
        let acceptsCertificates = source.etcd.isOn("client-cert-auth")
        guard report.requiresLogin || acceptsCertificates, let oldest = report.versions.min() else {
            return nil
        }
        let current = EtcdVersion(compatibility: oldest.line)
        let stated = spec.isEmbedded ? nil : source.options.etcdVersion.flatMap { EtcdVersion($0) }
        guard oldest < min(stated ?? current, current) else { return nil }
        let lead = report.requiresLogin ? "authentication is on, and" : "if authentication is on,"
        return "\(lead) etcd \(oldest) may check fewer permissions than the new "
            + "members. A write that exceeds its user's roles could then be applied by only some "
            + "members, and their data would diverge. First upgrade the StatefulSet to the latest "
            + "patch release, or pass its own image and version as --etcd-image and --etcd-version"
    }

    /// Returns the Secrets to create.
    private mutating func translateSecurity(
        _ endpoint: MemberURL,
        at now: Timestamp
    ) async throws -> [Object] {
        try await draft.translateTokens()
        if report.requiresLogin, let entry = source.passwordEntry {
            draft.spec["auth", "enabled"] = true
            draft.spec["auth", "rootPassword", "secretKeyRef"] = [
                "name": .string(entry.name), "key": .string(entry.key),
            ]
        }
        let domain = endpoint.host.firstRange(of: ".svc.").map { endpoint.host[$0.upperBound...] }
        if let domain, domain != "cluster.local" { draft.spec["clusterDomain"] = "\(domain)" }
        guard let certificates = source.certificates else {
            let urls = report.list.entries.flatMap { $0.peerURLs + $0.clientURLs }
            if let url = urls.first(where: { $0.hasPrefix("https://") }) {
                throw refusal(
                    "a member serves \(url), but its certificates were not found",
                    remedy: "write the EtcdCluster by hand, with spec.adopt and spec.tls.provided"
                )
            }
            draft.spec["tls", "mode"] = "Disabled"
            return []
        }
        let (tls, secrets) = try await certificates.translate(
            for: name,
            domain: String(domain ?? "cluster.local"),
            at: now.seconds
        )
        draft.spec["tls"] = tls
        if endpoint.scheme == "http" || source.listeners.contains(where: { $0.scheme == "http" }) {
            draft.spec["tls", "client", "allowPlaintext"] = true
        }
        return secrets
    }

    // MARK: - Plan text

    private func found(_ services: [Object], _ endpoint: MemberURL) -> [String] {
        let versions = Set(report.versions).sorted().map(\.description).joined(separator: ", ")
        let login = source.passwordEntry.map { "root's password is in \($0)" }
        return [
            "StatefulSet \(statefulSet.name): \(members(statefulSet.replicas)) of etcd "
                + "\(versions), database size \(Quantity(bytes: report.dbSize).rounded)",
            "clients connect \(endpoint.scheme == "https" ? "with" : "without") TLS",
            (report.requiresLogin ? login : nil) ?? "the operator needs no password",
            "Services: \(services.map(\.name).joined(separator: ", "))",
        ]
    }

    private func steps(_ spec: ClusterSpec, _ services: [Object], _ secrets: [Object]) -> [String] {
        var steps = secrets.map { "issue a certificate from the same CA into Secret \($0.name)" }
        let engine = spec.isEmbedded ? "the embedded engine" : "upstream etcd"
        steps += [
            "create EtcdCluster \(name.name), and let the operator scale the StatefulSet",
            "add \(members(max(spec.replicas, 2))) of \(engine), each with a new Pod and PVC",
            "point the Services and the Pods' DNS names at them; until here, --cancel undoes all",
            "scale the StatefulSet to 0, one member at a time; its PVCs stay",
        ]
        return steps + (spec.replicas == 1 ? ["remove the second new member"] : [])
    }

    private func effects(_ spec: ClusterSpec, _ adoption: Adoption) -> [String] {
        var effects = [
            "addresses, credentials, leases and revisions stay the same",
            "connections to an original member close when it leaves; watches resume",
            "the leader changes once, which can fail the requests in flight",
            "the Pods' IP addresses, and ports other than \(adoption.clientPort), stop working",
        ]
        let hasPlainPeers = report.list.entries.contains {
            $0.peerURLs.contains { $0.hasPrefix("http://") }
        }
        if spec.tls.isEnabled, hasPlainPeers {
            effects.append("the traffic between members, which is plain now, gets TLS")
        }
        if spec.auth.enabled == true {
            effects.append("clients log in again when the operator adds its user at the end")
        }
        return effects
    }

    private func members(_ count: Int) -> String { "\(count) member\(count == 1 ? "" : "s")" }
}
