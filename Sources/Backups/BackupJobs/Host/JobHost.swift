import Adapters
package import Backup
package import ClusterAPI
package import Controller
package import DiskIO
import Dispatch
import NIOPosix
package import ProcessesAndFiles

/// A backup job's access to clocks, disks, stores and members. Each job is a separate process, so
/// this is not passed around; the simulator binds a different one for each job's task.
package struct JobHost: Sendable {
    @TaskLocal package static var current = JobHost()

    package var clocks = Clocks.machine
    package var random: @Sendable () -> UInt32 = { .random(in: 0...UInt32.max) }
    /// For files outside the state directory.
    package var disk: any Disk = FileDisk()
    /// Returns early if the task is canceled, or the signal fires.
    package var sleep: @Sendable (Duration, WakeSignal?) async -> Void = { duration, signal in
        if let signal {
            await signal.wait(atMost: duration)
        } else {
            try? await Task.sleep(for: duration)
        }
    }
    /// Blocks the thread.
    package var block: @Sendable (Duration) -> Void = pauseThread
    /// Starts work that may hang, on a thread of its own.
    package var offload: @Sendable (@escaping @Sendable () -> Void) -> Void = { work in
        DispatchQueue(label: "backup-job").async(execute: work)
    }
    /// Whether a backup slows down for a busy cluster.
    package var throttles = true
    /// How many bytes each one of the delta log counts for. A simulated log is tiny.
    package var weightOfLog: Int64 = 1
    /// Replaces the stores that specs name.
    package var store: (@Sendable (ClusterSpec.Backup.Store) -> any ObjectStore)?
    package var members: @Sendable (ClusterDirectory) -> any JobMembers = { cluster in
        EtcdMembers(of: cluster, group: MultiThreadedEventLoopGroup.singleton)
    }
    /// Takes the path of `etcd-member`; nil for the one beside this binary.
    package var snapshots: @Sendable (String?) throws(OperatorError) -> any SnapshotTools = {
        binary throws(OperatorError) in try SnapshotReader(memberBinary: binary)
    }

    package init() {}
}

var host: JobHost { JobHost.current }

@Sendable private func pauseThread(_ duration: Duration) { sleep(for: duration) }
