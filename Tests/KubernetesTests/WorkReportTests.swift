import Adapters
import AgentProtocol
import ClusterModel
import Controller
import DiskIO
import Testing

@Suite struct WorkReportTests {
    @Test
    func `the backup work Pod's volume is reported full based on an error's type, not its text`() {
        var report = WorkReport(agent: "a")
        report.backups = BackupObservation(store: "s3")
        report.backups?.failure = "the store responded: not enough free space"
        #expect(!report.lacksSpace)

        let error = OperatorError(state: DiskError(.noSpace, "write", "/work", reason: "full"))
        report.backups?.lacksSpace = error.lacksSpace
        #expect(report.lacksSpace)
    }
}
