package import DiskIO
import Planning

/// The files that a simulated member creates when it starts.
extension MemberWorld {
    /// It holds nothing: a simulated member has everything in its log.
    package func createDatabase(in data: String, on disk: any Disk) throws(DiskError) {
        let path = data + SimulatedProcess.database
        guard try disk.status(path) == nil else { return }
        try disk.createDirectory(Path.parent(of: path))
        try disk.replace(path, with: [])
    }

    /// An empty directory: the flags say what becomes of it. False when the process has ended.
    ///
    /// - Parameter willCreate: Takes the IDs of the member and its cluster, and the size of a new
    ///   cluster.
    package func createLog(
        of process: SimulatedProcess,
        on disk: any Disk,
        willCreate: (UInt64, UInt64, Int?) -> Void = { _, _, _ in }
    ) throws -> Bool {
        let cluster = process.initialCluster
        if process.flags["initial-cluster-state"] == "new" {
            let identity = ExpectedIdentity(
                peerURLs: cluster.map(\.url),
                token: process.flags["initial-cluster-token"] ?? ""
            )
            let members = zip(identity.memberIDs, cluster)
                .map { (id: $0.number ?? 0, name: $1.name, url: $1.url) }
                .sorted { $0.id < $1.id }
            guard let own = members.first(where: { $0.name == process.name }),
                let clusterID = UInt64(identity.clusterID, radix: 16)
            else {
                end(process, .code(64), "couldn't find local name")
                return false
            }
            willCreate(own.id, clusterID, members.count)
            try Replica.create(
                process.data,
                id: own.id,
                clusterID: clusterID,
                members.flatMap { member in
                    [
                        .add(member.id, url: member.url, isLearner: false),
                        .name(member.id, member.name),
                    ]
                },
                on: disk
            )
            return true
        }
        let others = cluster.map(\.url).filter { $0 != process.peerURL }
        let peer = processes.first { (other: SimulatedProcess) -> Bool in
            // Without a leader its peers may wait for just this one.
            others.contains(other.peerURL) && areConnected(process.data, other.data)
                && process.canConnect(with: other)
                && (other.active?.leader ?? 0 != 0 || process.parent < 0 && other.active != nil)
        }
        guard let peer = peer?.active else {
            end(process, .code(1), "cannot fetch cluster info from peer urls")
            return false
        }
        guard Set(peer.roster.members.map(\.url)) == Set(cluster.map(\.url)),
            let own = peer.roster.members.first(where: { $0.url == process.peerURL })
        else {
            end(process, .code(1), "error validating peerURLs: member count is unequal")
            return false
        }
        willCreate(own.id, peer.clusterID, nil)
        try Replica.create(process.data, id: own.id, clusterID: peer.clusterID, [], on: disk)
        return true
    }
}
