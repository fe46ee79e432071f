package import Adapters
import ClusterModel
package import DiskIO

/// Members may have their own disks (`spec.storage.paths`). One that hangs or fails must not keep
/// the operator from managing the other members.
extension ClusterDirectory {
    /// Adds timeouts to the calls that follow a link in `members/` or its trash to another disk.
    static func addingTimeouts(to disk: any Disk, cluster: String) -> any Disk {
        guard disk is FileDisk else { return disk }
        let members = cluster + "/members/"
        return TimeoutDisk(disk) { path, followsLink in
            guard path.hasPrefix(members) else { return nil }
            let names = path.dropFirst(members.count).split(separator: "/")
            let link = members + names.prefix(names.first == "trash" ? 2 : 1).joined(separator: "/")
            guard followsLink || path != link else { return nil }
            // If the link cannot be read, the call itself reports that.
            return (try? disk.target(of: link))?.parent.parent
        }
    }

    /// The disk for calls on an entry of `spec.storage.paths`, with timeouts if this one has them.
    package func disk(at storagePath: String) -> any Disk {
        disk is TimeoutDisk ? TimeoutDisk(FileDisk()) { _, _ in storagePath } : disk
    }

    /// Whether an entry of `spec.storage.paths` exists and takes a write.
    package func canStoreMember(in storagePath: String) -> Bool {
        let (disk, file) = (disk(at: storagePath), storagePath + "/.etcd-operator-probe")
        do throws(DiskError) {
            guard try disk.status(storagePath)?.isDirectory == true else { return false }
            let probe = try disk.open(file, .createOrOpen)
            defer { probe.close() }
            try probe.write([0], at: 0)
            try probe.sync()
        } catch {
            return false
        }
        // Another cluster's probe may have removed it.
        try? disk.remove(file)
        return true
    }
}

extension MemberDirectory {
    /// Whether the member's data would be on NFS. Nil once the cluster has started, and if the disk
    /// cannot be examined, which the bootstrap reports when it writes there.
    package func isOnNFS(in record: some VolumeRecord) -> Bool? {
        guard record.volumeIntent.isPlanned else { return nil }
        guard let storagePath = record.volumeOwner(member)?.disk else {
            return try? cluster.disk.isNFS(path)
        }
        return try? cluster.disk(at: storagePath).isNFS(storagePath)
    }

    /// The disk error that keeps the member from writing; nil if it can write, or fails for another
    /// reason.
    package var diskFault: String? {
        do throws(DiskError) {
            try cluster.disk.open(path + "/identity.json", .write).close()
            return nil
        } catch {
            return error.blamesDisk ? error.reason : nil
        }
    }
}
