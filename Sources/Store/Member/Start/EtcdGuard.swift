package import DiskIO

/// The file `member/snap`. etcd needs a directory there, and so exits before it changes anything.
package enum EtcdGuard {
    private static let notice = """
        This directory is etcd-member's. This file keeps etcd from starting on it.
        If ../member.etcd exists, it has etcd's files as of the conversion, without later writes.

        """

    /// - Parameter member: The `member` directory.
    package static func write(in member: String, on disk: any Disk) throws(DiskError) {
        guard try disk.status(member + "/snap") == nil else { return }
        try disk.replace(member + "/snap", with: Array(notice.utf8))
    }
}
