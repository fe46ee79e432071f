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
}
