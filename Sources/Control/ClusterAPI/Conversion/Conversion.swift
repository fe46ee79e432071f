/// Another operator's cluster resource, converted to an `EtcdCluster`.
package struct Conversion: Sendable {
    /// Nil if any problem is an error.
    package let cluster: EtcdCluster?
    /// Errors, and a warning for each field that was dropped or changed.
    package let problems: [SpecProblem]
    /// The original takes backups, and the converted cluster does not.
    package let losesBackups: Bool

    /// The resources that can be converted, for messages.
    package static var expectation: String {
        let names: [String] = ConversionOrigin.all.map { origin in
            let groups = origin.groups.joined(separator: " or ")
            return "\(origin.kind) of \(groups)"
        }
        return names.joined(separator: ", ")
    }

    /// Returns nil for a resource of any other kind or API group.
    ///
    /// - Parameter binary: The etcd binary for the members; nil selects the embedded engine.
    package init?(_ tree: FieldTree, binary: String? = nil) {
        guard case .string(let version)? = tree["apiVersion"]?.value,
            case .string(let kind)? = tree["kind"]?.value
        else { return nil }
        let group = String(version.prefix { $0 != "/" })
        let origin = ConversionOrigin.all.first { $0.kind == kind && $0.groups.contains(group) }
        guard let origin else { return nil }
        var converter = Converter(origin: origin, binary: binary)
        converter.visit(tree, at: FieldPath())
        converter.finish(tree.mark)
        problems = converter.problems
        losesBackups = converter.losesBackups
        cluster = converter.hasErrors ? nil : converter.cluster
    }
}

/// Builds an `EtcdCluster` by applying an origin's rules to each field of a resource.
struct Converter {
    let origin: ConversionOrigin
    private let binary: String?
    private(set) var cluster = EtcdCluster(metadata: Metadata(name: ""))
    private(set) var problems: [SpecProblem] = []
    private(set) var losesBackups = false
    private(set) var security = OriginalSecurity()
    private var compactionMode = "periodic"
    private var compactionRetention: String?
    /// As in etcd, the last value of a repeated flag wins.
    private var arguments: [String: String] = [:]

    var hasErrors: Bool { problems.contains { $0.severity == .error } }

    init(origin: ConversionOrigin, binary: String?) {
        self.origin = origin
        self.binary = binary
        guard let binary else { return }
        set("spec.engine.type", .string("etcd"), nil)
        set("spec.engine.etcd.binary", .string(binary), nil)
    }

    mutating func visit(_ tree: FieldTree, at path: FieldPath) {
        for field in fields(of: tree, at: path) { take(field, at: path.appending(field.key)) }
    }

    private mutating func take(_ field: FieldTree.Field, at path: FieldPath) {
        let tree = field.value
        guard let rule = origin.rule(for: path) else {
            let section = path.names.dropFirst().first
            let isPod = section == "pod" || section == "podTemplate"
            return drop(path, isPod ? ConversionOrigin.noPods : nil, field.keyMark)
        }
        switch rule {
        case .ignored: break
        case .field(let target): set(target, tree.value, tree.mark)
        case .flag(let name): take(flag: name, from: tree, at: path)
        case .group: visit(tree, at: path)
        case .namedItems:
            for item in items(of: tree, at: path) {
                let name = Converter.text(of: item["name"]) ?? ""
                take(FieldTree.Field(name, item, keyMark: item.mark), at: path.appending(name))
            }
        case .version: take(version: tree, at: path, field.keyMark)
        case .arguments: take(arguments: tree, at: path)
        case .options: take(options: tree, at: path)
        case .environment: take(environment: tree, at: path)
        case .druidBackup: take(druidBackup: tree, at: path)
        case .dropped(let reason): drop(path, reason, field.keyMark)
        case .tls(let slots): security.take(tls: tree, at: path, slots)
        case .issuedTLS: security.unmapped = "the certificate provider of \(path)"
        case .authentication: if tree.value != .bool(false) { security.requiresLogin = true }
        case .rootSecret: security.rootSecret = Converter.text(of: tree["name"])
        }
    }

    /// Sets the values that depend on several fields, and validates the resulting manifest.
    mutating func finish(_ mark: SourceMark?) {
        setCompaction(mark)
        setTLS(mark)
        setAuthentication(mark)
        cluster.spec.settings.extraArgs = arguments.sorted { $0.key < $1.key }
            .map { ClusterSpec.Argument(name: $0.key, value: $0.value) }
        // kubectl's copy of the original resource does not describe the converted one.
        cluster.metadata.annotations["kubectl.kubernetes.io/last-applied-configuration"] = nil
        guard !hasErrors else { return }
        for problem in EtcdCluster.decode(cluster.briefWithChoices).problems {
            report(problem.severity, problem.path, problem.message, mark)
        }
    }

    private mutating func setCompaction(_ mark: SourceMark?) {
        let place = "spec.settings.autoCompaction"
        let isPeriodic = compactionMode == "periodic"
        let retention = compactionRetention ?? (isPeriodic ? origin.defaultRetention : "0")
        if retention.isEmpty || Converter.duration(retention) == Duration.zero { return }
        let count = Int64(retention)
        if isPeriodic {
            set("\(place).mode", .string("Periodic"), mark)
            // A bare number means hours.
            set("\(place).retention", .string(count == nil ? retention : "\(retention)h"), mark)
        } else if compactionMode == "revision" {
            set("\(place).mode", .string("Revision"), mark)
            set("\(place).revisions", Converter.number(retention), mark)
        } else {
            let message = "expected periodic or revision, found \"\(compactionMode)\""
            report(.error, "\(place).mode", message, mark)
        }
    }

    private mutating func take(version tree: FieldTree, at path: FieldPath, _ mark: SourceMark?) {
        guard case .string(let text) = tree.value else {
            return warn(path, "is not a string and was ignored", mark)
        }
        let version = String(text.drop { $0 == "v" })
        if binary != nil {
            set("spec.engine.etcd.version", .string(version), tree.mark)
        } else if let known = EtcdVersion.embedded.first(where: {
            "\(version).".hasPrefix("\($0.line).")
        }) {
            set("spec.engine.embedded.compatibility", .string(known.line), tree.mark)
        } else {
            let lines = EtcdVersion.embedded.map(\.line).joined(separator: ", ")
            let message =
                "\(text) was dropped: the embedded engine implements etcd \(lines); use --binary "
                + "to run another version"
            warn(path, message, mark)
        }
    }

    /// `--name=value`, `--name value` or `--name`.
    private mutating func take(arguments tree: FieldTree, at path: FieldPath) {
        var rest = items(of: tree, at: path)[...]
        while let item = rest.popFirst() {
            guard let text = Converter.text(of: item), text.hasPrefix("-") else {
                warn(path, "dropped \(item.kindDescription), which is not a flag", item.mark)
                continue
            }
            let flag = text.drop { $0 == "-" }
            let name = String(flag.prefix { $0 != "=" })
            if flag.count > name.count {
                take(flag: name, String(flag.dropFirst(name.count + 1)), item.mark)
            } else if let value = Converter.text(of: rest.first), !value.hasPrefix("-") {
                rest.removeFirst()
                take(flag: name, value, item.mark)
            } else {
                take(flag: name, "true", item.mark)
            }
        }
    }

    private mutating func take(options tree: FieldTree, at path: FieldPath) {
        for field in fields(of: tree, at: path) {
            let child = path.appending(field.key)
            if origin.rule(for: child) != nil || !TextRule.flagName.accepts(field.key) {
                take(field, at: child)
            } else if field.value.value == .string("") {
                // An empty value stands for a flag without a value.
                take(flag: field.key, "true", field.keyMark)
            } else {
                take(flag: field.key, from: field.value, at: child)
            }
        }
    }

    /// `ETCD_QUOTA_BACKEND_BYTES` is `--quota-backend-bytes`.
    private mutating func take(environment tree: FieldTree, at path: FieldPath) {
        for item in items(of: tree, at: path) {
            let name = Converter.text(of: item["name"]) ?? "an entry"
            let isFlag = name.hasPrefix("ETCD_")
            let flag = name.dropFirst("ETCD_".count).lowercased()
                .split(separator: "_").joined(separator: "-")
            guard isFlag, let value = Converter.text(of: item["value"]) else {
                if isFlag, item["valueFrom"] != nil { _ = security.take(flag: flag, nil) }
                warn(path, "dropped \(name), which does not set an etcd flag to a value", item.mark)
                continue
            }
            take(flag: flag, value, item.mark)
        }
    }

    private mutating func take(flag name: String, from tree: FieldTree, at path: FieldPath) {
        guard let value = Converter.text(of: tree) else {
            return reject(tree, at: path, "a string")
        }
        take(flag: name, value, tree.mark)
    }

    private mutating func take(flag name: String, _ value: String, _ mark: SourceMark?) {
        let number = Converter.number(value)
        switch name {
        case "heartbeat-interval":
            set("spec.settings.heartbeatInterval", .string("\(value)ms"), mark)
        case "election-timeout": set("spec.settings.electionTimeout", .string("\(value)ms"), mark)
        case "snapshot-count": set("spec.settings.snapshotCount", number, mark)
        case "max-request-bytes": set("spec.settings.maxRequestBytes", number, mark)
        case "quota-backend-bytes":
            // 0 asks for the default.
            if value != "0" { set("spec.storage.quota", number, mark) }
        case "auto-compaction-mode": compactionMode = value.isEmpty ? "periodic" : value
        case "auto-compaction-retention": compactionRetention = value
        case "metrics" where value == "basic": arguments[name] = nil
        default:
            guard let refusal = ManagedFlags.refusal(of: name) else {
                arguments[name] = value
                return
            }
            let reason = security.take(flag: name, value) ? "spec.tls replaces it" : refusal
            warn(FieldPath(), "dropped flag --\(name): \(reason)", mark)
        }
    }

    /// The fields of a map that are not null. Reports an error for any other value.
    mutating func fields(of tree: FieldTree, at path: FieldPath) -> [FieldTree.Field] {
        if case .map(let fields) = tree.value { return fields.filter { $0.value.value != .null } }
        reject(tree, at: path, "a map")
        return []
    }

    private mutating func items(of tree: FieldTree, at path: FieldPath) -> [FieldTree] {
        if case .list(let items) = tree.value { return items }
        reject(tree, at: path, "a list")
        return []
    }

    static func text(of tree: FieldTree?) -> String? {
        guard let tree else { return nil }
        switch tree.value {
        case .string(let text), .number(let text): return text
        case .integer(let number): return "\(number)"
        case .bool(let flag): return "\(flag)"
        case .null, .list, .map: return nil
        }
    }

    /// Nil for invalid text, which `set` reports.
    static func duration(_ text: String) -> Duration? { try? Duration(parsing: text) }

    static func number(_ text: String) -> FieldTree.Value {
        guard let number = Int64(text) else { return .string(text) }
        return .integer(number)
    }

    mutating func set(_ path: String, _ value: FieldTree.Value, _ mark: SourceMark?) {
        guard let field = EtcdCluster.schema.field(FieldPath(parsing: path)) else {
            fatalError("unknown field \(path)")
        }
        for fault in field.write(&cluster, FieldTree(value, mark: mark)) {
            let place = fault.key.map(field.path.appending) ?? field.path
            report(.error, place.description, fault.message, fault.mark ?? mark)
        }
    }

    /// Records the loss, and returns its consequence for a warning.
    mutating func loseBackups() -> String {
        losesBackups = true
        return "NO BACKUPS WILL BE TAKEN until you set spec.backup.store"
    }

    mutating func drop(_ path: FieldPath, _ reason: String?, _ mark: SourceMark?) {
        let suffix = reason.map { ": \($0)" } ?? ""
        warn(path, "has no equivalent and was dropped\(suffix)", mark)
    }

    mutating func warn(_ path: FieldPath, _ message: String, _ mark: SourceMark?) {
        report(.warning, path.description, message, mark)
    }

    mutating func reject(_ tree: FieldTree, at path: FieldPath, _ expected: String) {
        let message = "expected \(expected), found \(tree.kindDescription)"
        report(.error, path.description, message, tree.mark)
    }

    private mutating func report(
        _ severity: SpecProblem.Severity,
        _ path: String,
        _ message: String,
        _ mark: SourceMark?
    ) {
        problems.append(SpecProblem(severity: severity, path: path, message: message, mark: mark))
    }
}
