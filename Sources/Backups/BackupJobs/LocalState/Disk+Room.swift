import ClusterAPI
import ClusterModel
package import DiskIO
package import ProcessesAndFiles

/// The free space that a write must leave.
package enum DiskReserve: Sendable {
    /// For restores and commands, which a user waits for.
    case members
    /// For the working files of backups, the delta log and drills.
    case backups
    /// For a directory store, which may have a small volume of its own.
    case store

    /// - Parameter total: The size of the file system, if it is known.
    package func bytes(of total: Int64?, hasKubelet: Bool) -> Int64 {
        let least = DiskSpace.reserve.bytes
        guard let total, self != .members else { return least }
        // By default, the kubelet evicts Pods below 15% on the disk that has their images.
        if hasKubelet { return max(least, total / 6) }
        return self == .store ? min(least, total / 4) : least
    }
}

extension Disk {
    /// Throws if there is too little free space: members may share the disk, and exit when it is
    /// full.
    ///
    /// - Parameters:
    ///   - size: The number of bytes still to be written.
    ///   - action: The wording for the error, such as `stage a backup in`.
    ///   - cluster: The cluster that needs the room, if `folder` is outside its directory.
    package func checkRoom(
        for size: Int64,
        to action: String,
        _ folder: String,
        leaving reserve: DiskReserve = .members,
        cluster: ClusterDirectory? = nil
    ) throws(DiskError) {
        let kept = try reservedBytes(reserve, in: folder)
        let free = try freeSpace(folder)
        guard free - kept < size else { return }
        var reason =
            "not enough free space: have \(Quantity(bytes: free).rounded), need "
            + "\(Quantity(bytes: size + kept).rounded) with a reserve of "
            + Quantity(bytes: kept).rounded
        // The job knows what a store holds from its listing.
        if reserve != .store {
            reason += "; " + SpaceHolders(onDiskOf: folder, self, cluster: cluster).all
        }
        throw DiskError(.noSpace, action, folder, reason: reason)
    }

    /// Nil unless the reserve is near.
    ///
    /// - Parameter size: The bytes that the next full backup needs there.
    func roomWarning(for size: Int64, in folder: String, leaving reserve: DiskReserve) -> String? {
        // The next write reports a disk that cannot be examined.
        guard let kept = try? reservedBytes(reserve, in: folder), let free = try? freeSpace(folder)
        else { return nil }
        let margin = max(kept / 4, min(kept, DiskSpace.reserve.bytes))
        guard free < kept + margin + size else { return nil }
        return "the disk of \(folder) is nearly full, and backups stop to leave "
            + "\(Quantity(bytes: kept).rounded) free"
    }

    private func reservedBytes(_ reserve: DiskReserve, in folder: String) throws(DiskError) -> Int64
    {
        guard reserve != .members, let total = try totalSpace(folder) else {
            return DiskSpace.reserve.bytes
        }
        // A sandbox may hide the directory, which must not stop backups.
        let kubelet = try? status("/var/lib/kubelet")?.device
        let own = try status(folder)?.device
        return reserve.bytes(of: total, hasKubelet: kubelet != nil && kubelet == own)
    }
}
