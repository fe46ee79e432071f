/// An `EtcdCluster` that was written for another operator, as one of ours.
package struct Conversion: Sendable {
    /// Nil when something in it is wrong.
    package let cluster: EtcdCluster?
    /// What has no counterpart here, as warnings, and what is wrong, each with its place.
    package let problems: [SpecProblem]

    /// The groups of the operators whose resources are known, and whose they are.
    package static let origins = [
        "operator.etcd.io": "etcd-io/etcd-operator",
        "etcd.database.coreos.com": "coreos/etcd-operator",
    ]

    /// Reads a resource of one of the `origins`; nil for any other.
    ///
    /// - Parameter binary: The etcd program for its `version`; nil: the embedded member.
    package init?(_ tree: FieldTree, binary: String? = nil) {
        guard case .string(let version)? = tree["apiVersion"]?.value,
            case .string(EtcdCluster.kind)? = tree["kind"]?.value,
            let group = version.split(separator: "/").first,
            Conversion.origins[String(group)] != nil
        else { return nil }
        var converter = Converter(binary: binary)
        converter.visit(tree, at: FieldPath())
        converter.finish(tree.mark)
        problems = converter.problems
        let isWrong = problems.contains { $0.severity == .error }
        cluster = isWrong ? nil : converter.cluster
    }
}

/// One pass over a foreign resource. Both operators know few fields, and call most of them alike.
private struct Converter {
    let binary: String?
    private(set) var cluster = EtcdCluster(metadata: Metadata(name: ""))
    private(set) var problems: [SpecProblem] = []
    private var compaction: (mode: String?, retention: String?)
    private var arguments: [ClusterSpec.Argument] = []

    init(binary: String?) {
        self.binary = binary
        guard let binary else { return }
        set("spec.engine.type", .string("etcd"), nil)
        set("spec.engine.etcd.binary", .string(binary), nil)
    }

    /// Fields that are called otherwise here, or the same.
    private static let counterparts = [
        "metadata.name": "metadata.name",
        "metadata.namespace": "metadata.namespace",
        "metadata.labels": "metadata.labels",
        "metadata.annotations": "metadata.annotations",
        "spec.size": "spec.replicas",
        "spec.paused": "spec.paused",
    ]

    /// Written by an API server or an operator, and nobody's wish.
    private static let written: Set<String> = [
        "apiVersion", "kind", "status", "metadata.uid", "metadata.generation",
        "metadata.resourceVersion", "metadata.creationTimestamp", "metadata.managedFields",
        "metadata.selfLink",
    ]

    /// Why fields have no counterpart.
    private static let reasons = [
        "spec.tls": "TLS is not supported yet, so traffic will be unencrypted",
        "spec.TLS": "TLS is not supported yet, so traffic will be unencrypted",
        "spec.storageSpec": "members store their data in the operator's state directory",
        "spec.imageRegistry": "members run from a binary, not an image; set one with --binary",
        "spec.repository": "members run from a binary, not an image; set one with --binary",
        "spec.podTemplate": "members are processes, not pods",
        "spec.pod": "members are processes, not pods",
    ]

    mutating func visit(_ tree: FieldTree, at path: FieldPath) {
        for field in tree.fields where field.value.value != .null {
            let child = path.appending(field.key)
            let mark = field.keyMark
            let name = "\(child)"
            if Converter.written.contains(name) { continue }
            if let ours = Converter.counterparts[name] {
                set(ours, field.value.value, field.value.mark)
            } else if name == "spec.version" {
                take(version: field.value, mark)
            } else if name == "spec.etcdOptions" {
                take(options: field.value)
            } else if name == "spec.pod.etcdEnv" {
                take(environment: field.value)
            } else if ["metadata", "spec", "spec.pod"].contains(name) {
                visit(field.value, at: child)
            } else {
                let why = Converter.reasons[name] ?? Converter.reasons["\(path)"]
                warn(
                    child,
                    "has no equivalent and was dropped" + (why.map { ": \($0)" } ?? ""),
                    mark
                )
            }
        }
    }

    /// What several fields say together.
    mutating func finish(_ mark: SourceMark?) {
        let retention = compaction.retention ?? "0"
        if retention != "0" {
            let isPeriodic = compaction.mode ?? "periodic" == "periodic"
            let place = "spec.settings.autoCompaction"
            set("\(place).mode", .string(isPeriodic ? "Periodic" : "Revision"), mark)
            let count = Int64(retention)
            if isPeriodic {
                // A bare number means hours.
                set("\(place).retention", .string(count == nil ? retention : "\(retention)h"), mark)
            } else {
                set("\(place).revisions", count.map { .integer($0) } ?? .string(retention), mark)
            }
        }
        cluster.spec.settings.extraArgs = arguments.sorted { $0.name < $1.name }
        // What does not go together is found as in any other spec.
        guard !problems.contains(where: { $0.severity == .error }) else { return }
        problems += EtcdCluster.decode(cluster.tree).errors.map { problem in
            SpecProblem(
                severity: .error,
                path: problem.path,
                message: problem.message,
                mark: mark
            )
        }
    }

    private mutating func take(version tree: FieldTree, _ mark: SourceMark?) {
        guard case .string(let text) = tree.value else {
            return warn(FieldPath(parsing: "spec.version"), "is not a string and was ignored", mark)
        }
        let version = String(text.drop { $0 == "v" })
        if binary != nil {
            set("spec.engine.etcd.version", .string(version), tree.mark)
        } else if !version.hasPrefix("3.5.") {
            let message =
                "\(text) was dropped: the embedded engine is etcd 3.5; use --binary to run another "
                + "version"
            warn(FieldPath(parsing: "spec.version"), message, mark)
        }
    }

    /// `--name=value`, `--name value` or `--name`.
    private mutating func take(options tree: FieldTree) {
        guard case .list(let items) = tree.value else { return }
        var name: (text: String, mark: SourceMark?)?
        for item in items {
            guard case .string(let text) = item.value else { continue }
            let isName = text.hasPrefix("-")
            if let name { take(flag: name.text, isName ? "true" : text, name.mark) }
            name = nil
            guard isName else { continue }
            let parts = text.drop { $0 == "-" }.split(separator: "=", maxSplits: 1)
            let flag = parts.first.map(String.init) ?? ""
            if parts.count > 1 {
                take(flag: flag, String(parts[1]), item.mark)
            } else {
                name = (flag, item.mark)
            }
        }
        if let name { take(flag: name.text, "true", name.mark) }
    }

    /// `ETCD_QUOTA_BACKEND_BYTES` is `--quota-backend-bytes`.
    private mutating func take(environment tree: FieldTree) {
        guard case .list(let items) = tree.value else { return }
        for item in items {
            guard case .string(let name)? = item["name"]?.value, name.hasPrefix("ETCD_"),
                case .string(let value)? = item["value"]?.value
            else {
                let path = FieldPath(parsing: "spec.pod.etcdEnv")
                warn(path, "dropped an entry that does not set an etcd flag", item.mark)
                continue
            }
            let flag = name.dropFirst("ETCD_".count).lowercased()
                .split(separator: "_").joined(separator: "-")
            take(flag: flag, value, item.mark)
        }
    }

    private mutating func take(flag name: String, _ value: String, _ mark: SourceMark?) {
        let number = Int64(value).map { FieldTree.Value.integer($0) } ?? .string(value)
        switch name {
        case "heartbeat-interval":
            set("spec.settings.heartbeatInterval", .string("\(value)ms"), mark)
        case "election-timeout": set("spec.settings.electionTimeout", .string("\(value)ms"), mark)
        case "snapshot-count": set("spec.settings.snapshotCount", number, mark)
        case "max-request-bytes": set("spec.settings.maxRequestBytes", number, mark)
        case "quota-backend-bytes": set("spec.storage.quota", number, mark)
        case "auto-compaction-mode": compaction.mode = value
        case "auto-compaction-retention": compaction.retention = value
        default:
            if let why = ManagedFlags.refusal(of: name) {
                warn(FieldPath(), "dropped flag --\(name): \(why)", mark)
            } else {
                arguments.append(ClusterSpec.Argument(name: name, value: value))
            }
        }
    }

    private mutating func set(_ path: String, _ value: FieldTree.Value, _ mark: SourceMark?) {
        guard let field = EtcdCluster.schema.field(FieldPath(parsing: path)) else {
            fatalError("unknown field \(path)")
        }
        for fault in field.write(&cluster, FieldTree(value, mark: mark)) {
            problems.append(
                SpecProblem(
                    severity: .error,
                    path: "\(fault.key.map(field.path.appending) ?? field.path)",
                    message: fault.message,
                    mark: fault.mark ?? mark
                )
            )
        }
    }

    private mutating func warn(_ path: FieldPath, _ message: String, _ mark: SourceMark?) {
        problems.append(
            SpecProblem(severity: .warning, path: "\(path)", message: message, mark: mark)
        )
    }
}
