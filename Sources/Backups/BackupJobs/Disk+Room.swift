import ClusterAPI
package import DiskIO
import Planning

extension Disk {
    /// Throws if there is too little free space: members may share the disk, and exit when it is
    /// full.
    ///
    /// - Parameters:
    ///   - size: The number of bytes still to be written.
    ///   - action: The wording for the error, such as `stage a backup in`.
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
