import ClusterAPI
import Foundation
import KubernetesAPI

/// Objects of one kind that an API server must accept, and that between them have every field.
///
/// The fields come from the CRD, and so do most values: each choice of an enum, both bounds of a
/// number, or the default. The tables below have the rest. Their keys are the ends of paths.
struct FieldSamples {
    /// Fields to leave out (`.null`) or to set, so that the rules between fields hold.
    typealias Edits = [String: Object]

    let crd: Object
    /// Each has a spec and a status.
    private(set) var objects: [Object] = []
    /// The fields, and values of fields, that no object has.
    private(set) var missing: [String] = []

    private let values: [String: [Object]]
    private var sent: [String: Set<Object>] = [:]

    /// - Parameters:
    ///   - alternatives: Groups of edits. Shape number n takes from each its nth, in rotation.
    ///   - shapes: Enough of them for each alternative to occur where it matters.
    private init<Kind: Resource>(
        _ kind: Kind.Type,
        values: [String: [Object]] = [:],
        alternatives: [[Edits]] = [],
        shapes: Int = 1
    ) {
        crd = Object(CustomResourceDefinition<Kind>().tree)
        self.values = Self.commonValues.merging(values) { _, own in own }
        let root = crd["spec", "versions"].items[0]["schema", "openAPIV3Schema", "properties"]
        let specFields = Self.fields(of: root["spec"], at: ".spec")
        var rounds = 3
        for field in specFields { rounds = max(rounds, choices(field.schema, field.path).count) }
        for shape in 0..<shapes {
            var edits: Edits = [:]
            for group in alternatives { edits.merge(group[shape % group.count]) { _, new in new } }
            for round in 0..<rounds {
                let number = objects.count
                var object = Object.named("sample-\(number)", in: "default")
                let spec = build(root["spec"], ".spec", round, edits)
                let status = build(root["status"], ".status", number, [:])
                object["spec"] = spec
                object["status"] = status
                objects.append(object)
            }
        }
        for field in specFields + Self.fields(of: root["status"], at: ".status") {
            let wanted = choices(field.schema, field.path)
            if wanted.isEmpty { missing.append(field.path) }
            for value in wanted where sent[field.path]?.contains(value) != true {
                missing.append("\(field.path): \(value.json)")
            }
        }
    }

    /// The fields that have no fields of their own. A list has the path of its items.
    private static func fields(of schema: Object, at path: String)
        -> [(path: String, schema: Object)]
    {
        if !schema["items"].isNull { return fields(of: schema["items"], at: path) }
        if schema["properties"].isNull { return [(path: path, schema: schema)] }
        return schema["properties"].fields.flatMap { fields(of: $0.value, at: "\(path).\($0.key)") }
    }

    /// The entry for the longest end of `path`.
    private static func entry<Value>(in table: [String: Value], for path: String) -> Value? {
        let keys = table.keys.filter { path.hasSuffix(".\($0)") }
        return keys.max { $0.count < $1.count }.flatMap { table[$0] }
    }

    private mutating func build(_ schema: Object, _ path: String, _ round: Int, _ edits: Edits)
        -> Object
    {
        let edit = Self.entry(in: edits, for: path)
        if edit?.isNull == true { return .null }
        if !schema["items"].isNull {
            let item = build(schema["items"], path, round, edits)
            return item.isNull ? Object.null : Object.list([item])
        }
        if !schema["properties"].isNull {
            var object = Object.null
            for (name, inner) in schema["properties"].fields {
                object[name] = build(inner, "\(path).\(name)", round, edits)
            }
            return object
        }
        let all = choices(schema, path)
        guard !all.isEmpty else { return .null }
        let value = edit ?? all[round % all.count]
        sent[path, default: []].insert(value)
        return value
    }

    /// The values that a field must be sent with; empty if none is known.
    private func choices(_ schema: Object, _ path: String) -> [Object] {
        if let listed = Self.entry(in: values, for: path) { return listed }
        if !schema["enum"].isNull { return schema["enum"].items }
        let highest = schema["maximum"].isNull ? Object.integer(Int64.max) : schema["maximum"]
        let lowest = schema["minimum"].isNull ? Object.integer(0) : schema["minimum"]
        let usual = schema["default"]
        switch schema["type"].stringValue ?? "integer or string" {
        case "boolean": return [.bool(true), .bool(false)]
        case "integer", "number":
            return usual.isNull ? [highest, lowest] : [highest, lowest, usual]
        case "integer or string": return [highest, lowest, usual.isNull ? .string("1Gi") : usual]
        case "object": return [.map(["sample": .string("sample")])]
        case "string":
            if schema["format"].stringValue == "date-time" { return [Self.time] }
            if !usual.isNull { return [usual] }
            let pattern = schema["pattern"].stringValue ?? "."
            let matches = "sample".range(of: pattern, options: .regularExpression) != nil
            return matches ? [.string("sample")] : []
        default: return []
        }
    }
}

extension FieldSamples {
    static var all: [FieldSamples] {
        [
            FieldSamples(
                EtcdCluster.self,
                values: clusterValues,
                alternatives: clusterAlternatives,
                shapes: 10
            ),
            FieldSamples(EtcdBackup.self),
            FieldSamples(UserResource.self, alternatives: userAlternatives, shapes: 3),
        ]
    }

    private static let time: Object = "2026-11-22T10:15:00Z"

    private static let commonValues: [String: [Object]] = [
        "restore.to.time": [time],
        "secretKeyAliases": [["etcd-client.crt": "tls.crt"]],
    ]

    private static let clusterValues: [String: [Object]] = [
        "engine.etcd.version": ["3.6.0"],
        "adopt.endpoint": ["http://etcd:2379"],
        "external.endpoints": ["https://etcd:2379"],
        "healing.nodeTimeout": ["5m"],
        "tls.rotateBefore": ["30d"],
        "tls.caGracePeriod": ["1h"],
        "tls.extraNames": ["etcd.example.com"],
        "loadBalancerSourceRanges": ["10.0.0.0/8"],
        "schedule": ["0 3 * * *", "@every 1h", ""],
        "s3.endpoint": ["https://s3.example.com"],
        "azure.endpoint": ["https://azure.example.com"],
        "gcs.endpoint": ["https://gcs.example.com"],
        "retention.window": ["30d"],
        "continuous.window": ["2d"],
        "restore.from.backup": ["latest"],
        "restore.from.url": ["https://example.com/snapshot.db"],
        // The scale subresource takes only 32 bits.
        "status.replicas": [2_147_483_647, 0],
    ]

    private static func without(_ paths: String..., setting edits: Edits = [:]) -> Edits {
        var result = edits
        for path in paths { result[path] = Object.null }
        return result
    }

    /// One kind of store in each place. The second store of a backup differs from the first.
    private static var stores: [Edits] {
        let kinds = ["file", "s3", "pvc", "azure", "gcs"]
        return kinds.indices.map { index in
            var edits: Edits = [:]
            for kind in kinds where kind != kinds[index] {
                edits["backup.store.\(kind)"] = Object.null
                edits["standby.store.\(kind)"] = Object.null
            }
            for kind in kinds where kind != kinds[(index + 1) % kinds.count] {
                edits["secondary.store.\(kind)"] = Object.null
            }
            return edits
        }
    }

    private static var clusterAlternatives: [[Edits]] {
        let engines: [Edits] = [
            without("engine.etcd", setting: ["engine.type": "embedded"]),
            without("engine.embedded", "writeLog", setting: ["engine.type": "etcd"]),
        ]
        let secrets: [Edits] = [
            without("rootPassword.file", "directory"),
            without("rootPassword.secretKeyRef", "secretName", "caSecretName", "keys"),
        ]
        let services: [Edits] = [
            ["service.type": "LoadBalancer"],
            without(
                "nodePort",
                "externalTrafficPolicy",
                "loadBalancerClass",
                "loadBalancerSourceRanges"
            ),
        ]
        let encryption: [Edits] = [["serverSideEncryption": "aws:kms"], without("kmsKeyId")]
        let origins: [Edits] = [
            without("adopt"), without("adopt"), without("adopt"), without("standby"),
        ]
        let noBackup = without("from.backup", "from.cluster", "from.timeline", "restore.to")
        var restores: [Edits] = [
            without("from.file", "from.url", "from.urlSecretRef", "to.time"),
            without("from.file", "from.url", "from.urlSecretRef", "to.revision"),
            without("from.url", "from.urlSecretRef", setting: noBackup),
            without("from.file", "from.urlSecretRef", setting: noBackup),
        ]
        restores += Array(restores.prefix(3))
        restores.append(without("from.file", "from.url", setting: noBackup))
        return [engines, secrets, services, stores, encryption, origins, restores]
    }

    private static var userAlternatives: [[Edits]] {
        let permissions: [Edits] = [
            without("permissions.prefix"), without("permissions.key", "permissions.rangeEnd"),
        ]
        let passwords: [Edits] = [
            without("password"),
            without("rotatePassword", "password.file"),
            without("rotatePassword", "password.secretKeyRef"),
        ]
        let rewinds: [Edits] = [
            without("restore.to"),
            without("restore.from", "to.time"),
            without("restore.from", "to.revision"),
        ]
        return [permissions, passwords, rewinds]
    }
}
