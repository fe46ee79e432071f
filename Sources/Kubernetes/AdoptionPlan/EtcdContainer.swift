import KubernetesAPI
import YAML

/// How a StatefulSet's Pods configure etcd.
struct EtcdContainer: Sendable {
    /// Bitnami's entry script passes this file to etcd if it exists.
    private static let implicitConfiguration = "/opt/bitnami/etcd/conf/etcd.yaml"

    let container: Object
    let pod: Object
    private let namespace: Namespace
    /// Keyed by name without leading dashes. Merged from arguments, variables and the configuration
    /// file.
    private(set) var flags: [String: String] = [:]
    /// The variables with known values, other than secret ones.
    private(set) var variables: [String: String] = [:]
    private(set) var secretVariables: [String: Entry] = [:]

    static func read(_ statefulSet: Object, in namespace: Namespace) async throws -> EtcdContainer {
        let pod = statefulSet["spec", "template", "spec"]
        let all = pod["containers"].items
        let found =
            all.first { $0["name"] == "etcd" }
            ?? all.first { $0["image"].stringValue?.contains("etcd") == true } ?? all.first
        var result = EtcdContainer(container: found ?? .null, pod: pod, namespace: namespace)
        try await result.readVariables()
        result.readFlags()
        try await result.readConfigurationFile()
        return result
    }

    func isOn(_ flag: String) -> Bool {
        ["true", "t", "1", "yes"].contains(flags[flag]?.lowercased())
    }

    /// Whether a flag is given and not known to be off. Its value may be in a Secret or a variable.
    func mayBeSet(_ flag: String) -> Bool {
        if let value = flags[flag] {
            return !["", "false", "f", "0", "no"].contains(value.lowercased())
        }
        return secretVariables.keys.contains { Self.flag(ofVariable: $0) == flag }
    }

    // MARK: - Variables

    private mutating func readVariables() async throws {
        for source in container["envFrom"].items {
            let prefix = source["prefix"].stringValue ?? ""
            if let name = source["configMapRef", "name"].stringValue {
                for (key, value) in try await namespace.values(.configMaps, name) {
                    variables[prefix + key] = value
                }
            } else if let name = source["secretRef", "name"].stringValue {
                for key in try await namespace.values(.secrets, name).keys {
                    secretVariables[prefix + key] = Entry(name: name, key: key)
                }
            }
        }
        for variable in container["env"].items {
            let name = variable["name"].stringValue ?? ""
            let from = variable["valueFrom"]
            if let value = variable["value"].stringValue {
                variables[name] = expanded(value)
            } else if let entry = Entry(from["configMapKeyRef"], .configMaps) {
                variables[name] = try await namespace.values(.configMaps, entry.name)[entry.key]
            } else if let entry = Entry(from["secretKeyRef"], .secrets) {
                secretVariables[name] = entry
            }
        }
    }

    /// Expands `$(NAME)` and `${NAME}` for the variables whose values are known.
    private func expanded(_ text: String) -> String {
        variables.reduce(text) { text, variable in
            text.replacing("$(\(variable.key))", with: variable.value)
                .replacing("${\(variable.key)}", with: variable.value)
        }
    }

    // MARK: - Flags

    static func flag(ofVariable name: String) -> String? {
        name.hasPrefix("ETCD_") ? name.dropFirst(5).lowercased().replacing("_", with: "-") : nil
    }

    private mutating func readFlags() {
        for (name, value) in variables where !value.isEmpty {
            if let flag = Self.flag(ofVariable: name) { flags[flag] = value }
        }
        let given = (container["command"].items + container["args"].items).compactMap(\.stringValue)
        var words = given.flatMap(Self.words(inArgument:)).map(expanded)[...]
        while let word = words.popFirst() {
            guard word.hasPrefix("-") else { continue }
            let parts = word.drop { $0 == "-" }
                .split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard let name = parts.first, name.count > 2 else { continue }
            let takesNext = parts.count == 1 && words.first?.hasPrefix("-") == false
            let value = takesNext ? words.popFirst() : parts.dropFirst().first.map(String.init)
            flags[String(name)] = value ?? "true"
        }
    }

    /// The argument itself, or the arguments of etcd if it is a script that runs etcd.
    private static func words(inArgument argument: String) -> [String] {
        guard !argument.hasPrefix("-"), argument.contains(where: \.isWhitespace) else {
            return [argument]
        }
        let commands = argument.replacing("\\\n", with: " ").split { $0.isNewline || $0 == ";" }
        for command in commands.reversed() {
            let words = command.split(whereSeparator: \.isWhitespace).map { word in
                String(word.filter { $0 != "\"" && $0 != "'" })
            }
            let program = words.drop { $0 == "exec" || $0.contains("=") }
            guard program.first?.split(separator: "/").last == "etcd" else { continue }
            return Array(program.dropFirst())
        }
        return []
    }

    /// With a file, etcd ignores its flags and variables.
    private mutating func readConfigurationFile() async throws {
        let path = flags["config-file"] ?? Self.implicitConfiguration
        guard let entry = try await file(at: path) else {
            if flags["config-file"] == nil { return }
            throw refusal(
                "the configuration file \(path) is in no ConfigMap or Secret",
                remedy: "write the EtcdCluster by hand, with spec.adopt"
            )
        }
        let text = try await namespace.text(of: entry)
        do throws(YAMLError) {
            flags = try Node.parse(Array(text.utf8)).first.map { Self.flags(in: $0) } ?? [:]
        } catch {
            throw refusal("cannot parse \(entry): \(error)", remedy: "correct it")
        }
    }

    private static func flags(in node: Node, prefix: String = "") -> [String: String] {
        guard case .mapping(let pairs) = node.content else { return [:] }
        var flags: [String: String] = [:]
        for pair in pairs where !pair.value.isNull {
            switch pair.value.content {
            case .scalar(let scalar): flags[prefix + pair.key] = scalar.text
            case .sequence(let items):
                let texts = items.compactMap { item in
                    if case .scalar(let scalar) = item.content { scalar.text } else { nil }
                }
                flags[prefix + pair.key] = texts.joined(separator: ",")
            case .mapping:
                let inner = pair.key == "peer-transport-security" ? "peer-" : ""
                flags.merge(Self.flags(in: pair.value, prefix: inner)) { $1 }
            }
        }
        return flags.filter { !$0.value.isEmpty }
    }

    // MARK: - Files

    /// The key that the container sees at this path; nil if no Secret or ConfigMap supplies it.
    func file(at path: String) async throws -> Entry? {
        let wanted = path.split(separator: "/")
        let mounts = container["volumeMounts"].items.map { mount in
            (mount: mount, path: (mount["mountPath"].stringValue ?? "").split(separator: "/"))
        }
        let enclosing = mounts.filter { wanted.starts(with: $0.path) }
        guard let (mount, root) = enclosing.max(by: { $0.path.count < $1.path.count }),
            let volume = pod["volumes"].items.first(where: { $0["name"] == mount["name"] })
        else { return nil }
        let subPath = (mount["subPath"].stringValue ?? "").split(separator: "/")
        let relative = (subPath + wanted.dropFirst(root.count)).joined(separator: "/")
        for source in [volume] + volume["projected", "sources"].items {
            let resource: APIResource = source["secret"].isNull ? .configMaps : .secrets
            let content = resource == .secrets ? source["secret"] : source["configMap"]
            guard let name = content["secretName"].stringValue ?? content["name"].stringValue
            else { continue }
            let items = content["items"].items
            let item = items.first { $0["path"].stringValue == relative }
            guard let key = items.isEmpty ? relative : item?["key"].stringValue,
                try await namespace.values(resource, name)[key] != nil
            else { continue }
            return Entry(resource: resource, name: name, key: key)
        }
        return nil
    }

    /// - Parameter purpose: Names the file in an error.
    func secret(at path: String, _ purpose: String) async throws -> Entry {
        if let entry = try await file(at: path), entry.resource == .secrets { return entry }
        throw refusal(
            "\(purpose) (\(path)) is in no Secret",
            remedy: "put it into one, and write the EtcdCluster by hand, with spec.adopt"
        )
    }
}

extension Entry {
    /// Parses a `secretKeyRef` or `configMapKeyRef`.
    fileprivate init?(_ reference: Object, _ resource: APIResource) {
        guard let name = reference["name"].stringValue, let key = reference["key"].stringValue
        else { return nil }
        self.init(resource: resource, name: name, key: key)
    }
}
