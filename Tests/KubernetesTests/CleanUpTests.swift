import AdoptionPlan
import ClusterAPI
import Controller
import FoundationEssentials
import KubernetesAPI
import KubernetesModel
import KubernetesRuntime
import Planning
import Testing

/// What `adopt --clean-up` does with a release that is shaped like Bitnami's.
@Suite struct CleanUpTests {
    private struct Release: APIServer {
        static let labels = ["app.kubernetes.io/name": "etcd", "app.kubernetes.io/instance": "old"]

        var objects: [String: [Object]] = [:]
        var adoption = Adoption(
            statefulSet: "etcd",
            headlessService: "etcd-headless",
            podLabels: labels,
            portNames: [:],
            budgetName: nil
        )

        /// - Parameter workloads: The kinds and names in Helm's manifest.
        init(workloads: KeyValuePairs<String, String>) {
            adoption.stage = .complete
            let manifest = workloads.map { kind, name in
                "\n---\nkind: \(kind)\nmetadata:\n  labels:\n    name: x\n  name: \"\(name)\"\n"
            }
            let stored: Object = ["manifest": .string(manifest.joined())]
            let encoded = Data(Data(stored.json.utf8).base64EncodedString().utf8)
            let marks = ["owner": "helm", "name": "old", "version": "1", "status": "deployed"]
            objects["Secret"] = [
                [
                    "metadata": ["name": "sh.helm.release.v1.old.v1", "labels": .strings(marks)],
                    "data": ["release": .string(encoded.base64EncodedString())],
                ]
            ]
            add("Service", "etcd") {
                $0["metadata", "labels", "etcd-operator.dev/adopted-by"] = "u"
            }
            add("StatefulSet", "etcd")
            add("PersistentVolumeClaim", "etcd-snapshotter")
            add("CronJob", "etcd-defrag")
            add("CronJob", "etcd-snapshotter") { job in
                job["spec", "jobTemplate", "spec", "template", "spec", "volumes"] = [
                    ["persistentVolumeClaim": ["claimName": "etcd-snapshotter"]]
                ]
            }
            add("NetworkPolicy", "etcd") {
                $0["spec", "podSelector", "matchLabels"] = .strings(Self.labels)
            }
            add("NetworkPolicy", "deny-all")
            objects["CronJob"]?.append(["metadata": ["name": "unrelated"]])
        }

        mutating func add(_ kind: String, _ name: String, _ edit: (inout Object) -> Void = { _ in })
        {
            var object: Object = [
                "metadata": ["name": .string(name), "labels": .strings(Self.labels)]
            ]
            object["metadata", "annotations", "meta.helm.sh/release-name"] = "old"
            edit(&object)
            objects[kind, default: []].append(object)
        }

        func send(_ request: APIRequest) async throws(APIError) -> Object {
            #expect(!request.isWrite)
            let all = objects[request.resource.kind] ?? []
            if request.verb == .list { return ["items": .list(all)] }
            guard let found = all.first(where: { $0.name == request.name }) else {
                throw APIError(status: 404, reason: "NotFound", message: "not found")
            }
            return found
        }

        func cleanUp() async throws -> CleanUp {
            var cluster = EtcdCluster(metadata: Metadata(name: "db"))
            cluster.spec.adopt = "http://etcd-0.etcd-headless:2379"
            let record = ClusterRecord(
                cluster: cluster,
                uid: "u",
                token: "t",
                slots: [],
                source: ""
            )
            return try await .make(after: adoption, of: record, api: self)
        }
    }

    @Test func `a release of its own is forgotten, and its data and backups stay`() async throws {
        let plan = try await Release(workloads: ["StatefulSet": "etcd"]).cleanUp()
        #expect(
            plan.steps.map(\.description) == [
                "patch PersistentVolumeClaim etcd-snapshotter to keep it",
                "delete CronJob etcd-defrag", "delete NetworkPolicy etcd",
                "delete StatefulSet etcd",
                "delete Secret sh.helm.release.v1.old.v1, so that Helm forgets release old",
                "patch Service etcd to take it from Helm",
                "patch EtcdCluster db to remove spec.adopt",
            ]
        )
        #expect(plan.notes.contains { $0.hasPrefix("CronJob etcd-snapshotter stays") })
        #expect(plan.obstacle == nil)
    }

    @Test func `an application's release is left to Helm, once the PVCs are safe`() async throws {
        var release = Release(workloads: ["Deployment": "apisix", "StatefulSet": "etcd"])
        release.objects["PersistentVolumeClaim"]?.append([
            "metadata": [
                "name": "data-etcd-0",
                "ownerReferences": [["kind": "StatefulSet", "name": "etcd"]],
            ]
        ])
        let plan = try await release.cleanUp()
        #expect(plan.steps.map(\.name) == ["etcd-snapshotter", "data-etcd-0"])
        #expect(plan.steps[0].patch?.annotations["helm.sh/resource-policy"] == "keep")
        #expect(plan.steps[1].patch == ["metadata": ["ownerReferences": []]])
        #expect(plan.obstacle?.description.contains("external etcd to Service etcd") == true)

        let later = try await Release(workloads: ["Deployment": "apisix"]).cleanUp()
        #expect(later.obstacle == nil && !later.steps.contains { $0.resource == .secrets })
    }

    @Test func `the status warns for as long as a Service belongs to Helm`() throws {
        let release = Release(workloads: [:])
        var service = try #require(release.objects["Service"]?.first)
        let warning = release.adoption.warning(about: [service], uid: "u", isDeclared: false)
        #expect(warning?.contains("Helm release old") == true)
        service["metadata", "annotations"] = .null
        #expect(release.adoption.warning(about: [service], uid: "u", isDeclared: false) == nil)
    }
}
