import AdoptionPlan
import ClusterAPI
import ClusterModel
import Controller
import FoundationEssentials
import KubernetesAPI
import KubernetesModel
import KubernetesRuntime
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

        /// - Parameter workloads: The kinds, with their API groups, and names in Helm's manifest.
        ///   An object has etcd's labels if its name begins with `etcd`.
        init(workloads: KeyValuePairs<String, String>) {
            adoption.stage = .complete
            let manifest = workloads.map { type, name -> String in
                let parts = type.split(separator: "/")
                let application = name.hasPrefix("etcd") ? "etcd" : "shop"
                return """

                    ---
                    # Source: chart/templates/object.yaml
                    apiVersion: \(parts[0])/v1
                    kind: \(parts[1])
                    metadata:
                      labels:
                        name: x
                        app.kubernetes.io/name: \(application)
                        app.kubernetes.io/instance: old
                      name: "\(name)"

                    """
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
            add("StatefulSet", "etcd") {
                $0["spec", "replicas"] = 0
                $0["spec", "volumeClaimTemplates"] = [["metadata": ["name": "data"]]]
            }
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
            var record = ClusterRecord(
                cluster: cluster,
                uid: "u",
                token: "t",
                slots: [.init(member: "db-0", domain: "db-peers.default.svc")],
                source: ""
            )
            let entry = MemberList.Entry(
                id: "e0",
                name: "etcd-0",
                isLearner: false,
                peerURLs: ["http://etcd-0.etcd-headless:2380"],
                clientURLs: ["http://etcd-0.etcd-headless:2379"]
            )
            record.adopt(
                MemberList(clusterID: "c1", entries: [entry]),
                at: [.init(clientURL: entry.clientURLs[0], peerURL: entry.peerURLs[0])],
                from: adoption
            )
            return try await .make(after: record.adoption ?? adoption, of: record, api: self)
        }
    }

    @Test
    func `adoption clean-up removes an etcd-only Helm release, and keeps its data and backups`()
        async throws
    {
        let plan = try await Release(workloads: ["apps/StatefulSet": "etcd"]).cleanUp()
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

    @Test
    func `adoption clean-up keeps the PVCs, and does not uninstall an application's Helm release`()
        async throws
    {
        var release = Release(workloads: ["apps/Deployment": "apisix", "apps/StatefulSet": "etcd"])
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

        let later = try await Release(workloads: ["apps/Deployment": "apisix"]).cleanUp()
        #expect(later.obstacle == nil && !later.steps.contains { $0.resource == .secrets })
    }

    @Test(arguments: [
        "argoproj.io/Rollout", "serving.knative.dev/Service", "batch/CronJob", "apps/StatefulSet",
    ])
    func `adoption clean-up deletes nothing from a Helm release that may contain an application`(
        type: String
    )
        async throws
    {
        let plan = try await Release(workloads: ["apps/StatefulSet": "etcd", type: "shop"])
            .cleanUp()
        #expect(plan.steps.allSatisfy { $0.patch != nil })
        #expect(plan.obstacle?.description.contains(" shop") == true)
    }

    @Test
    func `adoption clean-up keeps a Helm release's objects that lack etcd's labels`() async throws {
        var release = Release(workloads: [
            "apps/StatefulSet": "etcd", "batch/CronJob": "etcd-defrag",
        ])
        for kind in ["Job", "PrometheusRule", "PodDisruptionBudget", "PersistentVolumeClaim"] {
            release.add(kind, "shop") {
                $0["metadata", "labels", "app.kubernetes.io/name"] = "shop"
            }
        }
        release.add("Role", "db-adoption")
        let plan = try await release.cleanUp()
        #expect(plan.obstacle == nil)
        #expect(!plan.steps.contains { $0.name == "shop" || $0.name == "db-adoption" })
    }

    @Test
    func `adoption clean-up does not mention another application's PVC with a similar name`()
        async throws
    {
        var release = Release(workloads: ["apps/StatefulSet": "etcd"])
        release.objects["PersistentVolumeClaim"] = [
            ["metadata": ["name": "data-etcd-0"]], ["metadata": ["name": "data-milvus-etcd-0"]],
        ]
        let notes = try await release.cleanUp().notes.filter { $0.hasPrefix("PVC") }
        #expect(notes == ["PVC data-etcd-0 stays; delete it once you have a backup of db"])
    }

    @Test func `adoption clean-up deletes nothing while the old Pods run`() async throws {
        var release = Release(workloads: ["apps/StatefulSet": "etcd"])
        release.add("Pod", "etcd-0")
        let stopping = try await release.cleanUp()
        #expect(stopping.obstacle?.description.contains("Pod etcd-0") == true)
        release.objects["StatefulSet"]?[0]["spec", "replicas"] = 3
        let scaled = try await release.cleanUp()
        #expect(scaled.obstacle?.description.contains("--replicas=0") == true)
        #expect((stopping.steps + scaled.steps).allSatisfy { $0.patch != nil })
    }

    @Test
    func `adoption clean-up deletes a PodDisruptionBudget that selects only the old Pods`()
        async throws
    {
        func budget(_ name: String, _ labels: [String: String]) -> Object {
            var budget: Object = ["metadata": ["name": .string(name)]]
            budget["spec", "selector", "matchLabels"] = .strings(labels)
            return budget
        }
        func deleted(_ release: Release) async throws -> [String] {
            try await release.cleanUp().steps.filter { $0.resource == .disruptionBudgets }.map(
                \.name
            )
        }
        var release = Release(workloads: ["apps/StatefulSet": "etcd"])
        release.objects["PodDisruptionBudget"] = [
            budget("exact", Release.labels), budget("wide", ["app.kubernetes.io/instance": "old"]),
        ]
        #expect(try await deleted(release) == ["exact"])
        release.add("Pod", "proxy")
        #expect(try await deleted(release).isEmpty)
    }

    @Test func `the status warns when the adopted StatefulSet runs again`() {
        let adoption = Release(workloads: [:]).adoption
        var pod: Object = ["metadata": ["name": "etcd-0", "labels": .strings(Release.labels)]]
        let warning = adoption.warning(about: [], firstPod: pod, uid: "u", isDeclared: false)
        #expect(warning?.contains("StatefulSet etcd runs again") == true)
        pod["metadata", "labels", "etcd-operator.dev/uid"] = "u"
        #expect(adoption.warning(about: [], firstPod: pod, uid: "u", isDeclared: false) == nil)
    }

    @Test func `the status warns for as long as an adopted Service still has Helm's annotations`()
        throws
    {
        let release = Release(workloads: [:])
        var service = try #require(release.objects["Service"]?.first)
        let warning = release.adoption.warning(about: [service], uid: "u", isDeclared: false)
        #expect(warning?.contains("Helm release old") == true)
        service["metadata", "annotations"] = .null
        #expect(release.adoption.warning(about: [service], uid: "u", isDeclared: false) == nil)
    }
}
