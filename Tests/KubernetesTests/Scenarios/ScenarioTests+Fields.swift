import Foundation
import KubernetesAPI
import TestKit
import Testing

extension ScenarioTests {
    @Test(.gateScenarios)
    func `the API server stores every field, and a second apply changes nothing`() async throws {
        let start = ContinuousClock.now
        let group = "fields-\(Int.random(in: 10_000...99_999)).example.com"
        let kinds = FieldSamples.all.map { SampleKind($0, group: group) }
        let crds: [Object] = kinds.map { $0.crd }
        do {
            try await applyAll(crds)
            let second = try await applyAll(crds).split(separator: "\n")
            let unchanged = second.filter { $0.hasSuffix(" unchanged") }
            try #require(unchanged.count == crds.count, "a second apply changed a CRD: \(second)")
            for kind in kinds { try await kind.check() }
            ScenarioCluster.report("scenario passed: fields", since: start)
        } catch {
            Issue.record(error)
        }
        let delete = ["delete", "crd", "--wait=false", "--ignore-not-found"]
        try await ScenarioNamespace.run("kubectl", delete + crds.map { $0.name })
    }
}

/// A copy of a CRD under other names, so that no operator acts on its objects.
private struct SampleKind {
    let crd: Object
    private let objects: [Object]

    init(_ samples: FieldSamples, group: String) {
        var crd = samples.crd
        let kind = "Sample" + (crd["spec", "names", "kind"].stringValue ?? "")
        let plural = kind.lowercased() + "s"
        let version = crd["spec", "versions"].items[0]["name"].stringValue ?? ""
        crd["metadata", "name"] = .string("\(plural).\(group)")
        crd["spec", "group"] = .string(group)
        crd["spec", "names"] = ["kind": .string(kind), "plural": .string(plural)]
        self.crd = crd
        objects = samples.objects.map { sample in
            var object = sample
            object["apiVersion"] = .string("\(group)/\(version)")
            object["kind"] = .string(kind)
            return object
        }
    }

    func check() async throws {
        try await pollKubernetes("the API server serves \(crd.name)") { (try? await read()) != nil }
        try await apply()
        let stored = try await read()
        for object in objects {
            let found = stored[object.name] ?? Object.null
            let lost = differences(object, found, at: "")
            try #require(lost.isEmpty, "\(crd.name) \(object.name) was stored differently: \(lost)")
        }
        try await apply()
        let again = try await read()
        let changed = stored.keys.filter { again[$0] != stored[$0] }.sorted()
        try #require(changed.isEmpty, "a second apply changed \(crd.name) \(changed)")
    }

    /// Specs as GitOps tools write them, and statuses as the operator does.
    private func apply() async throws {
        func part(without key: String) -> [Object] {
            objects.map { whole in
                var object = whole
                object[key] = .null
                return object
            }
        }
        try await applyAll(part(without: "status"), ["--server-side"])
        let options = ["--server-side", "--subresource=status", "--field-manager=etcd-operator"]
        try await applyAll(part(without: "spec"), options + ["--force-conflicts"])
    }

    /// By name.
    private func read() async throws -> [String: Object] {
        let arguments = ["get", crd.name, "--namespace=default", "--output=json"]
        let output = try await ScenarioNamespace.run("kubectl", arguments)
        var stored: [String: Object] = [:]
        for item in try Object(json: Array(output.utf8))["items"].items { stored[item.name] = item }
        return stored
    }

    /// The API server may add defaults, and change nothing else.
    private func differences(_ sent: Object, _ stored: Object, at path: String) -> [String] {
        guard case .map(let fields) = sent else {
            return sent == stored ? [] : ["\(path) is \(stored.json), not \(sent.json)"]
        }
        return fields.flatMap { differences($0.value, stored[$0.key], at: "\(path).\($0.key)") }
    }
}

/// Returns what kubectl printed. Only the API server validates.
@discardableResult
private func applyAll(_ objects: [Object], _ options: [String] = []) async throws -> String {
    let directory = try TemporaryDirectory("etcd-operator-fields")
    defer { directory.remove() }
    let path = "\(directory.path)/objects.json"
    let list: Object = ["apiVersion": "v1", "kind": "List", "items": .list(objects)]
    try Data(list.json.utf8).write(to: URL(fileURLWithPath: path))
    let arguments = ["apply", "--validate=false", "-f", path]
    return try await ScenarioNamespace.run("kubectl", arguments + options)
}
