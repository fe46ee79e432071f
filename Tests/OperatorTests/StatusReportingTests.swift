import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import Testing

/// What a worker reports when its disk or its cluster's database is full.
@Suite(.timeLimit(.minutes(1))) struct StatusReportingTests {
    @Test func `an outage is reported even if a full disk delays saving the status`() async throws {
        let stage = try WorkerStage()
        try await stage.bringUp()
        #expect(stage.worker.unsavedStatus == nil)
        stage.disk.setCapacity(0)
        stage.members.change { state in
            state.look = { _, _ in MemberProbeResult(probe: Probe(.unreachable)) }
        }
        await stage.pass(2)
        let stored = try #require(try stage.cluster.resource())
        #expect(stored.status?.readyReplicas == 3)
        let unsaved = try #require(stage.worker.unsavedStatus)
        let specs = WatchedSpecs(paths: [], catalog: SpecCatalog())
        let report = OperatorReport(unsaved: [unsaved], rejections: [], specs: specs)
        let current = report.updating(stored)
        #expect(current.status?.readyReplicas == 0)
        #expect(current.status?.condition(.quorumHealthy)?.status == .false)
        #expect(current.status?.condition(.degraded)?.status == .true)

        stage.disk.setCapacity(.max)
        await stage.pass()
        #expect(stage.worker.unsavedStatus == nil)
        #expect(try stage.cluster.status()?.readyReplicas == 0)
    }

    @Test func `a NOSPACE alarm emits one warning`() async throws {
        let stage = try WorkerStage()
        try await stage.bringUp()
        let record = try #require(try stage.cluster.record())
        let alarm = Alarm(.noSpace, memberID: record.members[0].id ?? "")
        stage.members.change { state in
            let look = state.look
            state.look = { url, list in
                var response = look(url, list)
                response.alarms = [alarm]
                return response
            }
        }
        await stage.pass(2, finishing: false)
        let warnings = try stage.cluster.events().filter { $0.reason == "NoSpace" }
        #expect(warnings.map(\.type) == [.warning])
        #expect(warnings.map(\.count) == [1])
        await stage.finish()
    }
}
