import DiskIO
import StorageDoubles

/// A process of the world that runs a member's program.
package final class SimulatedProcess {
    /// What a member logs when it exits because it was removed.
    static let farewell = "the member has been permanently removed from the cluster"
    /// Where a member has its database, below its data directory.
    static let database = "/member/store/data.mdb"

    package let id: Int32
    package let data: String
    /// The flags, by name.
    package let flags: [String: String]
    package let name: String
    /// One for each scheme that it serves.
    package let clientURLs: [String]
    let peerURL: String
    /// In microseconds.
    package let since: Int
    /// The run of the operator that started it; 0: somebody else did.
    let parent: Int
    /// It is in no process table that the operator sees, as in another container.
    let isHidden: Bool
    /// It was sent SIGSTOP.
    var isStopped = false
    /// It is stopped by a disk that hangs, so it still reports its status, and outlives SIGKILL.
    var isOnHungDisk = false
    var killedAt: Int?
    /// When it was sent SIGTERM.
    package var terminatedAt: Int?
    /// It rewrites its database until then.
    var busyUntil = 0
    var lock: (any DiskLock)?
    /// Nil until it has read its log.
    package var replica: Replica?

    package init(
        id: Int32,
        data: String,
        _ arguments: [String],
        since: Int,
        parent: Int,
        isHidden: Bool
    ) {
        self.id = id
        self.data = data
        self.since = since
        self.parent = parent
        self.isHidden = isHidden
        var flags: [String: String] = [:]
        for argument in arguments {
            let parts = argument.drop { $0 == "-" }.split(separator: "=", maxSplits: 1)
            if parts.count == 2 { flags[String(parts[0])] = String(parts[1]) }
        }
        self.flags = flags
        name = flags["name"] ?? ""
        // In a Pod, a member listens on the wildcard address.
        let urls = flags["advertise-client-urls"] ?? flags["listen-client-urls"] ?? ""
        clientURLs = urls.split(separator: ",").map { String($0) }
        peerURL = flags["initial-advertise-peer-urls"] ?? flags["listen-peer-urls"] ?? ""
    }

    package var clientURL: String { clientURLs.first ?? "" }

    /// Milliseconds.
    var beat: Int { flags["heartbeat-interval"].flatMap { Int($0) } ?? 0 }
    var timeout: Int { flags["election-timeout"].flatMap { Int($0) } ?? 0 }
    /// The minor version of etcd 3 that it runs as.
    var minor: Int { flags["compatibility"].flatMap { Int($0.dropFirst(2)) } ?? 5 }

    /// Of whose kind its data is.
    var engine: String { flags["compatibility"] == nil ? "etcd" : "embedded" }

    /// `--initial-cluster`, in its order.
    var initialCluster: [(name: String, url: String)] {
        (flags["initial-cluster"] ?? "").split(separator: ",").compactMap { part in
            let halves = part.split(separator: "=", maxSplits: 1).map(String.init)
            return halves.count == 2 ? (halves[0], halves[1]) : nil
        }
    }

    /// It takes part in what members do.
    var active: Replica? { isStopped ? nil : replica }

    func isBusy(at now: Int) -> Bool { now < busyUntil }

    func listens(on port: Int) -> Bool {
        clientURL.hasSuffix(":\(port)") || peerURL.hasSuffix(":\(port)")
    }
}
