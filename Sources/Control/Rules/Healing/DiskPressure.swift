import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Without a backup, deleting is left to the user: the trash may hold the only copy of a write.
    func noteDiskPressure(_ findings: inout Findings) {
        for disk in seen.shortDisks {
            let holders = disk.holders.map { "; \($0)" } ?? ""
            let message =
                "\(disk.summary); members exit when the disk is full\(holders). \(advice(disk))"
            findings.note(.degraded, .diskPressure, message, member: disk.members.first ?? "")
        }
    }

    /// A voter that is behind refuses a snapshot that would fill its disk. A restart cannot help.
    func lackOfRoomForSnapshot(of member: MemberView) -> String? {
        guard member.record.isVoter, member.hasAwaitedLeader, voters.hasQuorum,
            member.probe.leaderID != EtcdMemberID(0),
            let size = seen.serving.compactMap(\.probe.dbSizeInUse).max(),
            let disk = seen.space(of: member.name), !disk.hasRoom(for: size)
        else { return nil }
        let shortage = disk.shortage("for the snapshot that it may need")
        return "\(member.name) has not caught up: \(shortage)"
    }

    private func advice(_ disk: DiskSpace) -> String {
        func size(_ trash: [DiskSpace.Trash]) -> String {
            Quantity(bytes: trash.reduce(0) { $0 + $1.bytes }).rounded
        }
        if record.isOnKubernetes { return "Raise spec.storage.size" }
        if disk.trash.isEmpty { return "Free up space; the cluster's trash has nothing to delete" }
        let redundant = redundantTrash(in: disk.trash)
        guard redundant.isEmpty else {
            let why =
                "All members are healthy and their data hashes match, so the data of removed "
                + "members is not needed"
            return seen.advised(
                why,
                .deleteTrash(paths: redundant.map(\.path), size: size(redundant))
            )
        }
        if !disk.hasRoom(for: -disk.trash.reduce(0) { $0 + $1.bytes }) {
            return "Free up space elsewhere; deleting the trash would not be enough"
        }
        guard isHealthyAndConsistent || members.count == 1 && voters.isFullyHealthy else {
            return "Free up space, but keep the trash until all members are healthy and their "
                + "data hashes match"
        }
        return "The trash may have writes that no backup has, so the operator keeps it. Free up "
            + "space, or delete entries of the trash if the cluster has all the data that you need"
    }
}
