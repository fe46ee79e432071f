import Adapters
import BackupJobs
import ClusterAPI
import ClusterModel
import DiskIO
import HostAdapters
import ProcessesAndFiles
import TestKit
import Testing

@Suite struct FetchedSnapshotTests {
    @Test(arguments: [true, false])
    func `a dropped restore leaves no files, even if its snapshot is missing`(hasSnapshot: Bool)
        async throws
    {
        let folder = try TemporaryDirectory("fetched-snapshot")
        defer { folder.remove() }
        let disk = FileDisk()
        let cluster = try StateDirectory(creating: folder.path + "/state", on: disk)
            .cluster(Sample.name)
        let place = cluster.path + "/restore"
        var prepared = PreparedRestore(ClusterSpec.Restore(), tried: Timestamp(seconds: 1))
        prepared.snapshot = "restore/snapshot-1.db"
        try disk.createDirectory(place)
        try disk.replace(place + "/state.json", with: StateFile.encode(prepared))
        if hasSnapshot { try disk.replace(place + "/snapshot-1.db", with: [1, 2, 3]) }
        let work = BackupProcess(
            cluster: cluster,
            stateDirectory: folder.path + "/state",
            memberBinary: "etcd-member",
            events: try FileEvents()
        )
        try await work.dropFetchedSnapshot()
        #expect(try disk.list(place) == ["lock"])
    }
}
