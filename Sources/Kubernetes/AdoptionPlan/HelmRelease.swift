private import CZlib
import Controller
import Essentials
import KubernetesAPI
import YAML

/// A release as Helm has stored it.
struct HelmRelease {
    /// One document of its manifest.
    struct Item {
        /// With its API group, as in `apps/StatefulSet`; empty if it cannot be read.
        let kind: String
        let name: String
        let labels: [String: String]
    }

    /// The names of its Secrets, oldest first.
    let secrets: [String]
    /// The Jobs and Pods that Helm runs in an upgrade, rollback or uninstall.
    let hooks: [(name: String, events: [String])]
    /// The objects of the last deployed revision and of any later attempts.
    let items: [Item]

    /// Nil if no Secret holds the release: it was deleted, or Helm uses another storage driver.
    init?(_ name: String, in namespace: Namespace) async throws {
        let stored = try await namespace.api.list(
            .secrets,
            namespace: namespace.name,
            labelSelector: "owner=helm,name=\(name)"
        )
        let revisions = stored.filter { $0.label("owner") == "helm" && $0.label("name") == name }
            .sorted { Int($0.label("version") ?? "") ?? 0 < Int($1.label("version") ?? "") ?? 0 }
        if revisions.isEmpty { return nil }
        let deployed = revisions.lastIndex { $0.label("status") == "deployed" }
        let current = try revisions[(deployed ?? revisions.count - 1)...].map(Self.decode)
        secrets = revisions.map(\.name)
        items = current.flatMap { Self.items(in: $0["manifest"].stringValue ?? "") }
        hooks = (current.last?["hooks"].items ?? []).compactMap { hook in
            let events = hook["events"].items.compactMap(\.stringValue)
                .filter { !$0.hasSuffix("install") && !$0.hasPrefix("test") }
            guard ["Job", "Pod"].contains(hook["kind"].stringValue), !events.isEmpty else {
                return nil
            }
            return (hook["name"].stringValue ?? "", events)
        }
    }

    /// Helm stores JSON, compressed and in Base64, which the Secret encodes once more.
    private static func decode(_ secret: Object) throws -> Object {
        let outer = secret["data", "release"].stringValue.flatMap { Data(base64Encoded: $0) }
        let bytes = outer.flatMap { Data(base64Encoded: $0) }.map(Array.init) ?? []
        guard let json = bytes.starts(with: [0x1f, 0x8b]) ? gunzip(bytes) : bytes,
            let release = try? Object(json: json)
        else { throw OperatorError(.damaged, "Helm's Secret \(secret.name) is damaged") }
        return release
    }

    /// Nil if the data is damaged.
    private static func gunzip(_ bytes: [UInt8]) -> [UInt8]? {
        // zlib's code for the largest window and a gzip header.
        guard let stream = unsafe czlib_open(31) else { return nil }
        defer { unsafe czlib_close(stream) }
        let capacity = 1 << 17
        var (buffer, output) = ([UInt8](repeating: 0, count: capacity), [UInt8]())
        var position = 0
        while true {
            let step = unsafe czlib_inflate(stream, bytes, position, bytes.count, &buffer, capacity)
            output += buffer[..<step.produced]
            if step.ended { return output }
            if step.failed || step.produced == 0 && step.position == position { return nil }
            position = step.position
        }
    }

    func has(statefulSet name: String) -> Bool {
        items.contains { $0.kind == "apps/StatefulSet" && $0.name == name }
    }

    /// Reads only the lines that it needs, so that no object's YAML can make it fail.
    private static func items(in manifest: String) -> [Item] {
        manifest.split(separator: "\n---").compactMap { document -> Item? in
            let lines = document.split(whereSeparator: \.isNewline).filter { line in
                let first = line.first { !$0.isWhitespace }
                return first != nil && first != "#" && !line.hasPrefix("---")
            }
            if lines.isEmpty { return nil }
            let version = (value(of: "apiVersion:", in: lines) ?? "").split(separator: "/")
            let group = version.count == 2 ? "\(version[0])/" : ""
            let rest = lines.drop { !$0.hasPrefix("metadata:") }
            let inner: [Substring] = Array(rest.dropFirst().prefix { $0.hasPrefix(" ") })
            let indent = inner.first?.prefix { $0 == " " } ?? ""
            let block: [Substring] = Array(rest.prefix(1)) + inner
            let nodes = (try? Node.parse(Array(block.joined(separator: "\n").utf8))) ?? []
            let metadata = nodes.first?["metadata"]
            return Item(
                kind: value(of: "kind:", in: lines).map { group + $0 } ?? "",
                name: texts(in: metadata)["name"] ?? value(of: "\(indent)name:", in: inner) ?? "",
                labels: texts(in: metadata?["labels"])
            )
        }
    }

    /// The scalar values of a mapping.
    private static func texts(in node: Node?) -> [String: String] {
        guard let node, case .mapping(let pairs) = node.content else { return [:] }
        var texts: [String: String] = [:]
        for pair in pairs {
            if case .scalar(let scalar) = pair.value.content { texts[pair.key] = scalar.text }
        }
        return texts
    }

    private static func value(of key: String, in lines: [Substring]) -> String? {
        let rest = lines.first { $0.hasPrefix(key) }?.dropFirst(key.count)
        return rest?.split { " \t\"'".contains($0) }.first.map(String.init)
    }
}
