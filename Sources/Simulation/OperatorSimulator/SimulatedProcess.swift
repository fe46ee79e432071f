import DiskIO

package final class SimulatedProcess {
    /// What a member logs when it exits because it was removed.
    static let farewell = "the member has been permanently removed from the cluster"
    /// The database's path within the data directory.
    static let database = "/member/store/data.mdb"

    package let id: Int32
    package let data: String
    package let flags: [String: String]
    package let name: String
    /// One URL for each scheme that the member serves.
    package let clientURLs: [String]
    let peerURL: String
    /// The start time in microseconds.
    package let since: Int
    /// The number of the operator run that started it; 0 for a stray process, -1 for an unmanaged
    /// member.
    let parent: Int
    /// Whether it is missing from the operator's process table, as if in another container.
    let isHidden: Bool
    /// Whether it was sent SIGSTOP.
    var isStopped = false
    /// Whether it is blocked on a hung disk. It then still reports its status and survives SIGKILL.
    var isOnHungDisk = false
    var killedAt: Int?
    /// When it was sent SIGTERM.
    package var terminatedAt: Int?
    /// The end of the current defragmentation.
    var busyUntil = 0
    /// When it began to receive a snapshot. It responds to no request meanwhile.
    var receivingSince: Int?
    /// When it first lacked the room for a snapshot.
    var refusingSince: Int?
    var lock: (any DiskLock)?
    /// Nil until the WAL has been read.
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

    /// The heartbeat interval in milliseconds.
    var beat: Int { flags["heartbeat-interval"].flatMap { Int($0) } ?? 0 }
    var timeout: Int { flags["election-timeout"].flatMap { Int($0) } ?? 0 }
    /// The minor version of etcd 3 that it runs as.
    var minor: Int { flags["compatibility"].flatMap { Int($0.dropFirst(2)) } ?? 5 }

    var engine: String { flags["compatibility"] == nil ? "etcd" : "embedded" }

    /// The entries of `--initial-cluster`, in order.
    var initialCluster: [(name: String, url: String)] {
        (flags["initial-cluster"] ?? "").split(separator: ",").compactMap { part in
            let halves = part.split(separator: "=", maxSplits: 1).map(String.init)
            return halves.count == 2 ? (halves[0], halves[1]) : nil
        }
    }

    /// The replica, unless the process is stopped.
    var active: Replica? { isStopped ? nil : replica }

    func isBusy(at now: Int) -> Bool { now < busyUntil || receivingSince != nil }

    func listens(on port: Int) -> Bool {
        clientURL.hasSuffix(":\(port)") || peerURL.hasSuffix(":\(port)")
            || flags["listen-metrics-urls"]?.hasSuffix(":\(port)") == true
    }
}
