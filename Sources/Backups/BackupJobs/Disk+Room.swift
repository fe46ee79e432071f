import ClusterAPI
package import DiskIO
import Planning

extension Disk {
    /// Refuses what there is no room for: members may be on the same disk, and end when it is full.
    ///
    /// - Parameters:
    ///   - size: Bytes that are still to be written.
    ///   - action: As an error tells it: `stage a backup in`.
    package func checkRoom(for size: Int64, to action: String, _ folder: String) throws(DiskError) {
        let needed = size + DiskSpace.reserve.bytes
        let free = try freeSpace(folder)
        guard free < needed else { return }
        throw DiskError(
            .noSpace,
            action,
            folder,
            reason: "not enough free space: have \(Quantity(bytes: free).rounded), need "
                + Quantity(bytes: needed).rounded
        )
    }
}
