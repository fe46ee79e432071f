import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Synchronization
import Testing

extension LifecycleTests {
    private var serviceNames: [String] { server.all(.services).map { $0.name } }

    /// - Parameter isStale: Whether the cache of Services stays empty.
    private func runtimeWatchingServices(isStale: Bool = false) -> PodRuntime {
        let server = server
        var context = makeContext()
        context.services = { isStale ? [] : server.all(.services) }
        return PodRuntime(context: context, records: makeRecords())
    }

    private func deleteService(_ name: String) {
        server.state.withLock { $0.objects["Service/\(name)"] = nil }
    }

    @Test(arguments: ["db", "db-peers"])
    func `a deleted Service is recreated at once`(name: String) async {
        let runtime = runtimeWatchingServices()
        await runtime.maintain(newRecord())
        deleteService(name)
        await runtime.maintain(newRecord())
        #expect(serviceNames == ["db", "db-peers"])
        #expect(runtime.volumes.storage.serviceAbsence == nil)
    }

    @Test(arguments: [true, false])
    func `a Service that a quota refuses is reported until it exists again`(hasCache: Bool) async {
        let runtime = hasCache ? runtimeWatchingServices() : makeRuntime(makeRecords())
        await runtime.maintain(newRecord())
        deleteService("db")
        server.state.withLock { $0.refusesServices = true }
        if !hasCache { server.state.withLock { $0.seconds += 60 } }
        await runtime.maintain(newRecord())
        #expect(runtime.volumes.storage.serviceAbsence?.contains("exceeded quota") == true)
        server.state.withLock { $0.refusesServices = false }
        await runtime.maintain(newRecord())
        #expect(serviceNames == ["db", "db-peers"])
        #expect(runtime.volumes.storage.serviceAbsence == nil)
    }

    @Test func `a paused cluster reports its deleted Service, and does not recreate it`() async {
        let runtime = runtimeWatchingServices()
        var record = newRecord()
        await runtime.maintain(record)
        record.accepted.spec.paused = true
        deleteService("db")
        await runtime.maintain(record)
        #expect(serviceNames == ["db-peers"])
        #expect(runtime.volumes.storage.serviceAbsence?.contains("spec.paused") == true)
    }

    @Test(arguments: [true, false])
    func `a Service is not reported as missing because of a stale cache or a refused update`(
        isPaused: Bool
    )
        async
    {
        let runtime = runtimeWatchingServices(isStale: true)
        var record = newRecord()
        await runtime.maintain(record)
        server.state.withLock { $0.refusesServices = true }
        record.accepted.spec.service.port = 2400
        record.accepted.spec.paused = isPaused
        await runtime.maintain(record)
        #expect(runtime.volumes.storage.serviceAbsence == nil)
    }

    @Test(arguments: [true, false], [true, false])
    func `no Service is created for an external etcd or during an adoption`(
        isExternal: Bool,
        isPaused: Bool
    ) async {
        var record = isExternal ? externalRecord() : launchedRecord()
        if !isExternal {
            record.adoption = Adoption(
                statefulSet: "etcd",
                headlessService: "etcd-headless",
                podLabels: ["app": "etcd"],
                portNames: [:],
                budgetName: nil
            )
        }
        record.accepted.spec.paused = isPaused
        let runtime = runtimeWatchingServices()
        await runtime.maintain(record)
        #expect(!serviceNames.contains("db"))
        #expect(runtime.volumes.storage.serviceAbsence == nil)
    }
}
