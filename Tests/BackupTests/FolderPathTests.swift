import Backup
import DiskIO
import StorageDoubles
import Testing

@Suite struct FolderPathTests {
    @Test(arguments: [
        ("/specs/~/backups", "not expanded"), ("/specs/$HOME/backups", "not expanded"),
        ("/mnt/backups", "create the directory"),
    ])
    func `the error for a missing parent directory points out an unexpanded ~ or $HOME`(
        path: String,
        advice: String
    ) {
        let error = #expect(throws: StoreError.self) { _ = try FolderStore(path, on: MemoryDisk()) }
        #expect(error?.description.contains(advice) == true)
    }

    @Test func `the error for a directory that cannot be created says what the service can write`()
    {
        let path = "/etc/etcd-operator/backups"
        let error = DiskError(.permissionDenied, "create", path, reason: "Read-only file system")
        let remedy = FolderStore.remedy(forCreating: path, after: error)
        #expect(remedy.contains("ReadWritePaths="))
        #expect(remedy.contains("/var/lib/etcd-operator/backups"))
    }
}
