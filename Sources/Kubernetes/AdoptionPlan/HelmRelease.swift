private import CZlib
import Controller
import Essentials
import KubernetesAPI

/// What Helm has stored about a release.
struct HelmRelease {
    /// The names of its Secrets, oldest first.
    let secrets: [String]
    /// The Jobs and Pods that Helm runs in an upgrade, rollback or uninstall.
    let hooks: [(name: String, events: [String])]
    /// The manifests of the last deployed revision and of any later attempts.
    private let manifests: [String]

    /// Nil if no Secret has the release: it is forgotten, or Helm keeps it elsewhere.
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
        manifests = current.map { $0["manifest"].stringValue ?? "" }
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
        workloads.contains { $0.kind == "StatefulSet" && $0.name == name }
    }

    /// It also runs an application, as when etcd is a subchart.
    func hasWorkloads(besides statefulSet: String) -> Bool {
        workloads.contains { $0.kind != "StatefulSet" || $0.name != statefulSet }
    }

    /// Reads only the lines that it needs, so that no other object's YAML can make it fail.
    private var workloads: [(kind: String, name: String)] {
        let documents = manifests.flatMap { $0.split(separator: "\n---") }
        return documents.compactMap { document in
            let lines = document.split(whereSeparator: \.isNewline)
            guard let kind = Self.value(of: "kind:", in: lines),
                ["Deployment", "StatefulSet", "DaemonSet"].contains(kind)
            else { return nil }
            let metadata = lines.drop { !$0.hasPrefix("metadata:") }.dropFirst()
            let indent = metadata.first { $0.hasPrefix(" ") }?.prefix { $0 == " " } ?? ""
            return (kind, Self.value(of: "\(indent)name:", in: Array(metadata)) ?? "")
        }
    }

    private static func value(of key: String, in lines: [Substring]) -> String? {
        let rest = lines.first { $0.hasPrefix(key) }?.dropFirst(key.count)
        return rest?.split { " \t\"'".contains($0) }.first.map(String.init)
    }
}
