import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
import StorageDoubles
import Testing

/// Recovery tools that treat the file `content` in a data directory as all of its data.
struct CopyingTools: RecoveryTools {
    let disk: MemoryDisk
    let found: DatabaseTraits

    func traits(of path: String) async throws(OperatorError) -> DatabaseTraits { found }

    func salvage(_ copy: SurvivorCopy) async throws(OperatorError) -> Recovery.SourceSnapshot {
        #expect(copy.etcd == nil)
        do throws(DiskError) {
            let bytes = try disk.read(copy.data + "/content", maxSize: 1 << 20)
            try disk.replace(copy.folder + "/salvaged.db", with: bytes)
        } catch {
            throw OperatorError(.process, error.description)
        }
        return Recovery.SourceSnapshot(
            snapshot: copy.folder + "/salvaged.db",
            hasHash: true,
            revision: 7,
            bump: 0
        )
    }

    func restore(_ member: SeedParameters) async throws(OperatorError) {
        throw OperatorError(.process, "nothing is restored here")
    }
}
