package import ClusterAPI

/// The free space on a file system that the cluster uses.
package struct DiskSpace: Hashable, Sendable {
    /// Bytes.
    package var free: Int64
    /// The entry of `spec.storage.paths` on this file system; nil for the state directory.
    package var folder: String?
    /// The members whose data is in that directory; there may be none yet.
    package var members: [String] = []
    /// The size of the largest member's data directory; 0 if unknown.
    package var dataSize: Int64 = 0
    /// Listed only while room is lacking; oldest first.
    package var trash: [Trash] = []
    /// Says what holds the space, while room is lacking.
    package var holders: String?

    /// The data of a removed member.
    package struct Trash: Hashable, Sendable {
        /// Its data directory.
        package var path: String
        package var bytes: Int64
        package var member: String
        /// When it was moved to the trash.
        package var at: Timestamp
        /// The volume of backup jobs rather than of a member. It has no safety backup.
        package var isWorkVolume = false

        package init(path: String, bytes: Int64, member: String, at: Timestamp) {
            self.path = path
            self.bytes = bytes
            self.member = member
            self.at = at
        }
    }

    package init(free: Int64, folder: String? = nil, members: [String] = []) {
        self.free = free
        self.folder = folder
        self.members = members
    }

    /// The space that members need to keep running for a while: each allocates its WAL in segments
    /// of 64 MiB.
    package static let reserve = Quantity(bytes: 256 << 20)

    package var isShort: Bool { free < DiskSpace.reserve.bytes }

    /// A restore would not fit: it needs room for its snapshot, a new member, and three copies to
    /// save the present data. Other disks only take a new member, and its defragmentation.
    package var isTight: Bool { !hasRoom(for: (folder == nil ? 5 : 2) * dataSize) }

    /// Larger than the operator's ballast, so that members do not use up the space that releasing
    /// it frees.
    private static let least = Quantity(bytes: 32 << 20)

    /// There is too little space to run a member.
    package var isFull: Bool { free < DiskSpace.least.bytes }

    package static var remedy: String { "it will be restarted when \(least) of disk space is free" }

    /// Whether `bytes` more fit without using the reserve.
    package func hasRoom(for bytes: Int64) -> Bool {
        free - DiskSpace.reserve.bytes >= bytes
    }

    /// - Parameter purpose: Such as `to defragment orders-1`.
    package func shortage(_ purpose: String) -> String {
        let text = "not enough free space \(place) \(purpose)"
        return holders.map { "\(text); \($0)" } ?? text
    }

    package var place: String { folder.map { "in \($0)" } ?? "on the state directory's volume" }

    package var summary: String {
        let place =
            folder.map { "in \($0) (used by \(members.joined(separator: ", ")))" }
            ?? "on the state directory's volume"
        return "less than \(DiskSpace.reserve) is free \(place)"
    }
}

extension Observation {
    /// The disk that holds a member's data; nil if it is unknown.
    package func space(of member: String) -> DiskSpace? {
        disks.first { $0.members.contains(member) } ?? space
    }

    package var disksInUse: [DiskSpace] {
        (space.map { [$0] } ?? []) + disks.filter { !$0.members.isEmpty }
    }

    /// The disks in use that are nearly full.
    package var shortDisks: [DiskSpace] { disksInUse.filter(\.isShort) }
}

extension ClusterView {
    /// Defragmenting writes a second copy of the used data. `shortage` describes the first member
    /// that has no space for it.
    package func membersWithSpaceToDefragment(
        _ members: [MemberView]
    ) -> (able: [MemberView], shortage: String?) {
        var able: [MemberView] = []
        var shortage: String?
        for member in members {
            let size = member.probe.dbSizeInUse ?? member.probe.dbSize ?? 0
            if let disk = seen.space(of: member.name), !disk.hasRoom(for: size) {
                shortage = shortage ?? disk.shortage("to defragment \(member.name)")
            } else {
                able.append(member)
            }
        }
        return (able, shortage)
    }

    /// Why a new member would have no space for its data; nil if it would, or that is unknown.
    package func spaceShortage(replacing member: String? = nil) -> String? {
        var rest = record
        rest.members.removeAll { $0.name == member }
        let folder = rest.nextDisk(of: specForNewMembers)
        // A path on the state directory's volume is not among `disks`.
        guard let disk = seen.disks.first(where: { $0.folder == folder }) ?? seen.space,
            !disk.hasRoom(for: seen.serving.compactMap(\.probe.dbSize).max() ?? 0)
        else { return nil }
        return disk.shortage("for another copy of the data")
    }
}

extension ClusterSpec.Defragment {
    /// Whether defragmenting this member would free enough space to be worth it.
    package func isWorthwhile(for probe: Probe) -> Bool {
        guard let size = probe.dbSize, let used = probe.dbSizeInUse, size > 0 else { return false }
        let free = size - used
        return free > freeSpaceAbove.bytes && Double(free) / Double(size) > ratioAbove
    }
}
