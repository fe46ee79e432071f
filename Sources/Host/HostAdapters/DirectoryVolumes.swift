import Adapters
import BackupJobs
import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
package import Logging
package import ProcessesAndFiles
import Storage
import Synchronization

/// Keeps the data of one cluster's members in its directory, or on disks linked from there.
package final class DirectoryVolumes: Volumes {
    let directory: ClusterDirectory
    /// Where deleted clusters go.
    let trash: String
    let processes: any ProcessHost
    let tools: any RecoveryTools
    let programs: any BinaryStore
    let ballast: Ballast?
    /// Holds passwords while a tool reads them; nil for the member's directory.
    let secretsDirectory: String?
    let clocks: Clocks
    let logger: Logger
    let witness = DeletionWitness()
    /// When a purge last failed, by path, on the monotonic clock.
    let stuckTrash = Mutex<[String: Duration]>([:])
    /// The failed attempts to make safety backups from the trash, by restore.
    let failedSaves = Mutex<[String: UnsavedData]>([:])

    package init(
        _ directory: ClusterDirectory,
        trash: String,
        processes: any ProcessHost,
        tools: any RecoveryTools,
        programs: any BinaryStore,
        ballast: Ballast? = nil,
        secretsDirectory: String? = nil,
        clocks: Clocks = .machine,
        logger: Logger
    ) {
        self.directory = directory
        self.trash = trash
        self.processes = processes
        self.tools = tools
        self.programs = programs
        self.ballast = ballast
        self.secretsDirectory = secretsDirectory
        self.clocks = clocks
        self.logger = logger
    }

    package var reader: any VolumeReader { DirectoryReader(volumes: self) }
    package var storage: any ClusterStorage { DirectoryStorage(volumes: self) }
    package var memberData: any MemberData { DirectoryMemberData(volumes: self) }
    package var replacedData: any ReplacedData { DirectoryReplacedData(volumes: self) }
    package var seedBuilder: any SeedBuilder { seeds }
    package var seeds: DirectorySeeds { DirectorySeeds(volumes: self) }
}

/// What the ports on a cluster's directory share.
protocol DirectoryPort {
    var volumes: DirectoryVolumes { get }
}

extension DirectoryPort {
    var directory: ClusterDirectory { volumes.directory }
    var processes: any ProcessHost { volumes.processes }
    var tools: any RecoveryTools { volumes.tools }
    var programs: any BinaryStore { volumes.programs }
    var clocks: Clocks { volumes.clocks }
    var logger: Logger { volumes.logger }

    func walEnd(in data: String) throws(OperatorError) -> WALEnd {
        do throws(WALError) {
            let wal = try Survivor.read(dataDirectory: data, on: directory.disk)
            return WALEnd(term: wal.last.term, index: wal.last.index, commit: wal.commit)
        } catch {
            if case .disk(let cause) = error { throw OperatorError(state: cause) }
            throw OperatorError(.damaged, "\(error)")
        }
    }

    /// Deletes a directory. If a process still uses it, stops that and returns false.
    func clear(_ path: String) throws(OperatorError) -> Bool {
        // The last scan may have found a tool that has exited since.
        try processes.adopt(ifOlderThan: .zero)
        let used = processes.directoriesInUse(below: path)
        for data in used { _ = try processes.stop(data, patience: .seconds(3)) }
        guard used.isEmpty else { return false }
        try onDisk { () throws(DiskError) in try directory.disk.removeAll(path) }
        return true
    }

    func checkSpace(forCopies count: Int64, of data: String) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try directory.disk.checkRoom(
                for: count * (try directory.disk.size(of: data)),
                to: "copy the surviving member's data to",
                directory.path
            )
        }
    }
}
