import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Testing

extension LifecycleTests {
    @Test(arguments: [false, true])
    func `only new clusters opt out of Istio's ambient mesh`(isNew: Bool) async throws {
        var record = newRecord()
        record.defaults.leavesAmbientMesh = isNew
        await makeRuntime(makeRecords()).maintain(record)
        let mode = try #require(pod("db-0")).labels["istio.io/dataplane-mode"]
        #expect(mode == (isNew ? "none" : nil))
    }

    @Test func `a required zone spread applies only to members whose volume has no zone yet`()
        async throws
    {
        server.put(.claims, claim(of: "db-0"))
        await makeRuntime(makeRecords()).maintain(try record(#""zoneSpread": "Required""#))
        #expect(try #require(pod("db-0"))["spec", "topologySpreadConstraints"].isNull)
        let rule = try #require(pod("db-1")?["spec", "topologySpreadConstraints"].items.first)
        #expect(rule["topologyKey"] == "topology.kubernetes.io/zone")
        #expect(rule["whenUnsatisfiable"] == "DoNotSchedule" && rule["maxSkew"] == 1)
    }

    @Test(arguments: [
        ("aaa", 1, false), ("aaa", 2, true), ("aab", 2, false), ("aab", 3, true),
        ("abc", 3, false), ("aabbc", 3, false), ("aaabc", 3, true), ("a", 3, false),
    ])
    func `a quorum of voters in one zone causes a warning only if enough zones exist to avoid it`(
        zones: String,
        available: Int,
        warns: Bool
    ) {
        let warning = ZoneSpreadCheck.warning(forVotersIn: zones.map(String.init), of: available)
        #expect((warning != nil) == warns)
    }

    @Test func `the PodDisruptionBudget can be turned off and on`() async throws {
        let runtime = makeRuntime(makeRecords())
        var counts: [Int] = []
        for isEnabled in [true, false, true, false] {
            await runtime.maintain(try record(#""disruptionBudget": {"enabled": \#(isEnabled)}"#))
            counts.append(server.all(.disruptionBudgets).count)
        }
        #expect(counts == [1, 0, 1, 0])
    }

    private func adoptedRecord(_ stage: Adoption.Stage) -> ClusterRecord {
        var record = launchedRecord()
        record.adoption = Adoption(
            statefulSet: "db",
            headlessService: "db",
            podLabels: ["app": "etcd"],
            portNames: ["metrics": 2381],
            budgetName: nil
        )
        record.adoption?.stage = stage
        return record
    }

    @Test
    func `an adopted Service keeps the client and peer ports, and loses its metrics ports`()
        async throws
    {
        var service: Object = ["metadata": ["name": "legacy"]]
        service["spec", "selector"] = ["app": "etcd"]
        service["spec", "ports"] = [
            ["port": 2379], ["port": 2380], ["port": 2381], ["port": 80, "targetPort": "metrics"],
        ]
        server.put(.services, service)
        await makeRuntime(makeRecords()).maintain(adoptedRecord(.switching))
        let ports = try #require(server.patches.first)["spec", "ports"].items
        #expect(ports.map { $0["port"] } == [2379, 2380])
    }

    @Test func `an adopted Service is not deleted with the cluster`() async throws {
        let record = adoptedRecord(.complete)
        let labels = [
            "etcd-operator.dev/adopted-by": record.uid, "etcd-operator.dev/uid": record.uid,
        ]
        server.put(.services, ["metadata": ["name": "db", "labels": .strings(labels)]])
        await makeRuntime(makeRecords()).maintain(record)
        let owned = server.all(.services).filter { !$0["metadata", "ownerReferences"].isNull }
        #expect(owned.map(\.name).contains("db-peers") && !owned.map(\.name).contains("db"))
    }
}
