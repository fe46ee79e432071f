import DiskIO
import YAML

/// etcd's YAML configuration file, translated into flag values.
struct ConfigFile {
    /// A key of the file that sets a flag.
    struct Entry {
        let flag: String
        let value: String
        /// `file:line: key`.
        let location: String
    }

    let path: String
    private(set) var entries: [Entry] = []
    private(set) var warnings: [String] = []
    private let table: [Flag]

    /// The flags behind the keys of each nested mapping.
    private static let sections: [String: [String: String]] = [
        "client-transport-security": [
            "cert-file": "cert-file", "key-file": "key-file",
            "client-cert-file": "client-cert-file", "client-key-file": "client-key-file",
            "client-cert-auth": "client-cert-auth", "trusted-ca-file": "trusted-ca-file",
            "auto-tls": "auto-tls", "allowed-cn": "client-cert-allowed-cn",
            "allowed-hostname": "client-cert-allowed-hostname",
        ],
        "peer-transport-security": [
            "cert-file": "peer-cert-file", "key-file": "peer-key-file",
            "client-cert-file": "peer-client-cert-file", "client-key-file": "peer-client-key-file",
            "client-cert-auth": "peer-client-cert-auth", "trusted-ca-file": "peer-trusted-ca-file",
            "auto-tls": "peer-auto-tls", "allowed-cn": "peer-cert-allowed-cn",
            "allowed-hostname": "peer-cert-allowed-hostname",
            "skip-client-san-verification": "peer-skip-client-san-verification",
        ],
        "socket-options": [
            "reuse-port": "socket-reuse-port", "reuse-address": "socket-reuse-address",
        ],
    ]

    /// Top-level keys that are spelled differently from their flag.
    private static let renamed = [
        "experimental-snapshot-catch-up-entries": "experimental-snapshot-catchup-entries"
    ]

    /// Flags that etcd does not read from a top-level key.
    private static let notAtTopLevel: Set<String> = {
        let nested: [String] = sections.values.flatMap { Array($0.values) }
        return Set(nested).union(["config-file", "help", "version"])
    }()

    init(path: String, table: [Flag]) throws(Fatal) {
        self.path = path
        self.table = table
        for pair in try pairs(of: Self.read(path), at: path) {
            if let section = Self.sections[pair.key] {
                for inner in try pairs(of: pair.value, at: location(of: pair, named: pair.key)) {
                    try add(inner, named: "\(pair.key).\(inner.key)", to: section[inner.key])
                }
            } else {
                let name = Self.renamed[pair.key] ?? pair.key
                try add(pair, named: pair.key, to: Self.notAtTopLevel.contains(name) ? nil : name)
            }
        }
    }

    /// The error, preceded by the location of the key whose flag or value it mentions.
    func located(_ error: Fatal) -> Fatal {
        let words: [Substring] = error.what.split { !$0.isLetter && !$0.isNumber && $0 != "-" }
        var mentioned: Set<String> = []
        for word in words where word.hasPrefix("-") {
            mentioned.insert(String(word.drop(while: { $0 == "-" })))
        }
        let byFlag = entries.first { mentioned.contains($0.flag) }
        let byValue = entries.filter { error.what.contains($0.value) && $0.value.count > 4 }
            .max { $0.value.count < $1.value.count }
        let location = (byFlag ?? byValue)?.location ?? path
        return Fatal(error.code, "\(location): \(error.what)", remedy: error.remedy)
    }

    /// The first document; nil if the file has none.
    private static func read(_ path: String) throws(Fatal) -> Node? {
        let bytes: [UInt8]
        do throws(DiskError) {
            bytes = try readInputFile(path, maxSize: YAMLLimits().maxBytes)
        } catch {
            throw Fatal(.configuration, "\(error)", remedy: "set --config-file to a readable file")
        }
        do throws(YAMLError) {
            return try Node.parse(bytes).first
        } catch {
            throw Fatal(.configuration, "\(path):\(error)", remedy: "correct the YAML")
        }
    }

    private func pairs(of node: Node?, at location: String) throws(Fatal) -> [Node.Pair] {
        guard let node, !node.isNull else { return [] }
        guard case .mapping(let pairs) = node.content else {
            throw Fatal(
                .configuration,
                "\(location): not a mapping",
                remedy: "use key: value lines"
            )
        }
        return pairs
    }

    private func location(of pair: Node.Pair, named key: String) -> String {
        "\(path):\(pair.keyMark?.line ?? 1): \(key)"
    }

    private mutating func add(_ pair: Node.Pair, named key: String, to name: String?) throws(Fatal)
    {
        let place = location(of: pair, named: key)
        guard let flag = table.first(where: { $0.name == name }) else {
            // etcd ignores unknown keys, so working files contain them.
            warnings.append("\(place): unknown key, ignored")
            return
        }
        guard let value = Self.text(of: pair.value, for: flag.kind) else {
            throw Fatal(
                .configuration,
                "\(place): unexpected list or mapping",
                remedy: "specify a value as for --\(flag.name)"
            )
        }
        guard !value.isEmpty else { return }
        // etcd's sample file turns this on, and a member serves v3 clients without it.
        if case .refused(_, let because) = flag.effect, flag.name == "enable-v2" {
            if FlagValue.boolean(value) == true {
                warnings.append("\(place): ignored: \(because)")
                return
            }
        }
        entries.append(Entry(flag: flag.name, value: value, location: place))
    }

    /// The value as it would be written on the command line; nil if it has the wrong structure.
    private static func text(of node: Node, for kind: Flag.Kind) -> String? {
        if node.isNull { return "" }
        switch node.content {
        case .mapping:
            return nil
        case .sequence(let nodes):
            let items = nodes.compactMap { text(of: $0, for: .text) }
            return items.count == nodes.count ? items.joined(separator: ",") : nil
        case .scalar(let scalar):
            let value = node.resolved ?? .string(scalar.text)
            switch kind {
            case .boolean:
                if case .boolean(let isOn) = value { return "\(isOn)" }
            case .signed, .unsigned:
                if let number = integer(value) { return "\(number)" }
            case .duration:
                if let number = integer(value) { return "\(number)ns" }
            default: break
            }
            return scalar.text
        }
    }

    /// Also reads `8.589934592e+09`, which is how Helm renders large integers.
    private static func integer(_ value: ScalarValue) -> Int64? {
        switch value {
        case .integer(let number): return number
        case .float(let text): return Double(text).flatMap { Int64(exactly: $0) }
        case .null, .boolean, .string: return nil
        }
    }
}
