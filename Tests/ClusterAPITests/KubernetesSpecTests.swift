import ClusterAPI
import Foundation
import Testing
import YAML

@Suite struct KubernetesSpecTests {
    private static let pod = """
        pod: {resources: {requests: {memory: 1Gi, cpu: 0.50}, limits: {cpu: 2.0}, claims: null},
          tolerations: [{operator: Exists, key: a}], labels: {team: a, app: b},
          nodeSelector: {example.com/disk: ssd}, priorityClassName: high, affinity: {}}
        """

    private func tree(_ spec: String, metadata: String = "name: orders") throws -> FieldTree {
        let text = """
            {apiVersion: etcd-operator.dev/v1alpha1, kind: EtcdCluster,
              metadata: {\(metadata)},
              spec: {\(spec)}}
            """
        let nodes = try Node.parse(text)
        return try #require(nodes.first).tree
    }

    private func cluster(_ spec: String) throws -> EtcdCluster {
        let decoded = EtcdCluster.decode(try tree(spec))
        return try #require(decoded.resource, "\(decoded.problems)")
    }

    /// The object with the defaults of the CRD, which an API server writes into it.
    private func served(_ object: FieldTree) throws -> FieldTree {
        let definition = CustomResourceDefinition<EtcdCluster>().tree
        guard case .list(let versions)? = definition["spec"]?["versions"]?.value else {
            return object
        }
        let root = try #require(versions.first?["schema"]?["openAPIV3Schema"])
        return defaulted(object, schema: root)
    }

    private func defaulted(_ object: FieldTree, schema: FieldTree) -> FieldTree {
        guard case .map(var fields) = object.value else { return object }
        for property in schema["properties"]?.fields ?? [] {
            guard let value = object[property.key] ?? property.value["default"] else { continue }
            fields.removeAll { $0.key == property.key }
            fields.append(FieldTree.Field(property.key, defaulted(value, schema: property.value)))
        }
        return FieldTree(.map(fields))
    }

    @Test func `a restore can name a Secret with its URL, as its only source`() throws {
        let secret = "urlSecretRef: {name: link, key: url}"
        let declared = try cluster("restore: {id: a, from: {\(secret)}}")
        #expect(declared.spec.restore?.urlSecretRef?.name == "link")
        #expect(declared.problems(on: .kubernetes).isEmpty)
        let refusal = try #require(declared.problems(on: .machine).first)
        #expect(refusal.message.contains("put the URL in spec.restore.from.url"))
        let record = try JSONEncoder().encode(declared)
        #expect(try JSONDecoder().decode(EtcdCluster.self, from: record) == declared)
        for invalid in [
            "from: {urlSecretRef: {name: link}}", "from: {\(secret), url: 'https://a/b'}",
            "from: {\(secret)}, to: {revision: 5}",
        ] {
            let decoded = EtcdCluster.decode(try tree("restore: {id: a, \(invalid)}"))
            #expect(decoded.resource == nil, "\(invalid)")
        }
    }

    @Test func `pod settings survive a JSON round trip`() throws {
        let declared = try cluster(Self.pod + ", storage: {size: 20Gi, storageClassName: ''}")
        let pod = declared.spec.pod
        #expect(!pod.isDefault)
        #expect(pod.affinity == nil)
        #expect(pod.resources?["requests"]?["cpu"] == FieldTree(.number("0.5")))
        let record = try JSONEncoder().encode(declared)
        #expect(try JSONDecoder().decode(EtcdCluster.self, from: record) == declared)
        let launch = try JSONEncoder().encode(pod)
        #expect(try JSONDecoder().decode(ClusterSpec.Pod.self, from: launch) == pod)
    }

    @Test func `a spec without the Kubernetes fields is stored without them`() throws {
        let stored = try cluster("pod: {tolerations: [], resources: {}}").tree
        let storage = stored["spec"]?["storage"]?.fields.map(\.key)
        #expect(stored["spec"]?["pod"] == nil)
        #expect(storage == ["quota"])
    }

    @Test(arguments: [
        "pod: {resources: 1Gi}", "pod: {tolerations: {key: a}}", "pod: {imagePullSecrets: [a]}",
        "pod: {labels: {a: b c}}", "storage: {size: 1Ki}", "storage: {storageClassName: Fast}",
    ])
    func `a malformed Kubernetes field is an error`(spec: String) throws {
        let decoded = EtcdCluster.decode(try tree(spec))
        #expect(decoded.errors.count == 1)
    }

    @Test(arguments: [
        "store: {pvc: {}}", "store: {pvc: {claimName: ''}}",
        "store: {pvc: {claimName: a, path: ../b}}",
        "store: {pvc: {claimName: a}, file: {path: /a}}",
        "encryption: {keySecretRef: {name: a}}", "encryption: {keySecretRef: {name: a, key: a/b}}",
        "store: {s3: {bucket: a, region: b, profile: c, credentialsSecretRef: {name: d}}}",
    ])
    func `a malformed PVC or Secret reference in spec.backup is an error`(backup: String) throws {
        let decoded = EtcdCluster.decode(try tree("backup: {\(backup)}"))
        #expect(decoded.errors.count == 1)
    }

    @Test func `backup PVC and Secret references are stored, and valid only on Kubernetes`() throws
    {
        let declared = try cluster(
            """
            backup: {schedule: '0 * * * *', store: {pvc: {claimName: a, path: b}},
              encryption: {keySecretRef: {name: c, key: d}}, serviceAccountName: e}
            """
        )
        #expect(declared.problems(on: .kubernetes).isEmpty)
        #expect(declared.problems(on: .machine).count == 3)
        let record = try JSONEncoder().encode(declared)
        #expect(try JSONDecoder().decode(EtcdCluster.self, from: record) == declared)
    }

    @Test func `a volume smaller than the quota is a warning`() throws {
        let decoded = EtcdCluster.decode(try tree("storage: {size: 1Gi}"))
        let paths = decoded.warnings.map(\.path)
        #expect(paths == ["spec.storage.size"])
    }

    @Test func `Kubernetes-only fields are rejected outside Kubernetes, with their line`() throws {
        let spec = "storage: {size: 20Gi, storageClassName: a}, pod: {labels: {a: b}}"
        let source = try tree(spec)
        let declared = try cluster(spec)
        let problems = declared.problems(on: .machine, source: source)
        let paths = problems.map(\.path)
        #expect(paths == ["spec.storage.size", "spec.storage.storageClassName", "spec.pod"])
        #expect(problems.first?.mark?.line == 3)
        #expect(declared.problems(on: .kubernetes).isEmpty)
    }

    @Test(arguments: [
        ("engine: {type: etcd, etcd: {binary: etcd}}", "spec.engine.etcd.binary"),
        ("engine: {type: etcd, etcd: {image: etcd}}", "spec.engine.etcd.version"),
        ("engine: {type: etcd, etcd: {image: a b, version: 3.5.1}}", "spec.engine.etcd.image"),
        ("adopt: {endpoint: 'http://a:2379'}", "spec.adopt"),
        ("storage: {paths: [/a]}", "spec.storage.paths"),
        ("network: {address: 10.0.0.1}", "spec.network.address"),
        ("network: {basePort: 24000}", "spec.network.basePort"),
        ("pod: {labels: {etcd-operator.dev/voter: 'true'}}", "spec.pod.labels"),
        ("backup: {store: {file: {path: /a}}}", "spec.backup.store.file"),
        ("backup: {encryption: {keyFile: /a}}", "spec.backup.encryption.keyFile"),
        ("restore: {id: a, from: {file: /a.db}}", "spec.restore.from.file"),
        ("restore: {id: a, from: {backup: latest, cluster: b}}", "spec.restore.from.cluster"),
    ])
    func `a spec field or value that is unsupported on Kubernetes is rejected there`(
        spec: String,
        path: String
    ) throws {
        let decoded = EtcdCluster.decode(served: try served(tree(spec)))
        let paths = decoded.errors.map(\.path)
        #expect(paths == [path])
        #expect(decoded.resource == nil)
    }

    @Test func `an etcd image is stored, and accepted only on Kubernetes`() throws {
        let declared = try cluster("engine: {type: etcd, etcd: {image: etcd, version: v3.5.1}}")
        #expect(declared.spec.engine == .etcd(version: "3.5.1", binary: "", image: "etcd"))
        #expect(declared.problems(on: .kubernetes).isEmpty)
        #expect(declared.problems(on: .machine).first?.path == "spec.engine.etcd.image")
        let record = try JSONEncoder().encode(declared)
        #expect(try JSONDecoder().decode(EtcdCluster.self, from: record) == declared)
    }

    @Test func `a cluster name that is not a valid Service name is refused on Kubernetes`() {
        let named = EtcdCluster(metadata: Metadata(name: "1st"))
        #expect(named.problems(on: .kubernetes).first?.path == "metadata.name")
        #expect(named.problems(on: .machine).isEmpty)
    }

    @Test func `the API server's defaults and metadata cause no warning`() throws {
        let metadata = """
            name: orders, uid: u, generation: 4, resourceVersion: '9', finalizers: [a],
              annotations: {note: a, Example.com/b: c,
              kubectl.kubernetes.io/last-applied-configuration: d}
            """
        let decoded = EtcdCluster.decode(served: try served(tree(Self.pod, metadata: metadata)))
        var expected = try cluster(Self.pod)
        expected.metadata.annotations = ["note": "a"]
        #expect(decoded.problems.isEmpty)
        #expect(decoded.resource == expected)
    }
}
