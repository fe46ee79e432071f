package import ClusterAPI

/// What is left of a file system that the cluster needs.
package struct DiskSpace: Hashable, Sendable {
    /// Bytes.
    package var free: Int64
    /// The one of `spec.storage.paths` that it holds; nil: the state directory.
    package var folder: String?
    /// Who stores in that folder; nobody may, yet.
    package var members: [String] = []
    /// Looked at only while space is short; oldest first.
    package var trash: [Trash] = []

    /// What a member had stored that is no more.
    package struct Trash: Hashable, Sendable {
        /// Its data directory.
        package var path: String
        package var bytes: Int64
        package var member: String
        /// When it was taken out of use.
        package var at: Timestamp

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

    /// What members need to go on for a while: each takes its log in pieces of 64 MiB.
    package static let reserve = Quantity(bytes: 256 << 20)

    package var isShort: Bool { free < DiskSpace.reserve.bytes }

    /// More than the operator's ballast, so that what it gives back is not taken by members.
    private static let least = Quantity(bytes: 32 << 20)

    /// There is nothing left for members.
    var isFull: Bool { free < DiskSpace.least.bytes }

    static var remedy: String { "it will be restarted when \(least) of disk space is free" }

    /// There is room for so much more, and the reserve stays.
    fileprivate func hasRoom(for bytes: Int64) -> Bool {
        free - DiskSpace.reserve.bytes >= bytes
    }

    fileprivate var summary: String {
        let place =
            folder.map { "in \($0) (used by \(members.joined(separator: ", ")))" }
            ?? "on the state directory's volume"
        return "less than \(DiskSpace.reserve) is free \(place)"
    }
}

extension Observation {
    /// Those of these members whose databases can be written anew: without the gaps, beside what is
    /// there. And why the others cannot; nil where all can.
    func thoseWithRoom(
        among members: [ClusterRecord.Member]
    ) -> (able: [ClusterRecord.Member], lack: String?) {
        let cramped = members.filter { member in
            guard let space = space(of: member.name) else { return false }
            let probe = self.member(member.name)?.probe
            return !space.hasRoom(for: probe?.dbSizeInUse ?? probe?.dbSize ?? 0)
        }
        guard let first = cramped.first else { return (members, nil) }
        let place =
            space(of: first.name)?.folder.map { "in \($0)" } ?? "on the state directory's volume"
        let lack = "not enough free space \(place) to defragment \(first.name)"
        return (members.filter { !cramped.contains($0) }, lack)
    }

    /// Why a member that is to join has no place for a copy of the data; nil when there is room, or
    /// nobody knows.
    ///
    /// - Parameter leaving: Who gives it its place.
    func lacksRoomForNext(in record: ClusterRecord, after leaving: String? = nil) -> String? {
        var rest = record
        rest.members.removeAll { $0.name == leaving }
        let folder = rest.nextDisk(of: specOfJoiners(record))
        // One that is on the same disk as the state directory is not among them.
        let known = disks.first { $0.folder == folder } ?? space
        let copy = serving.compactMap(\.probe.dbSize).max() ?? 0
        guard let known, !known.hasRoom(for: copy) else { return nil }
        let place = known.folder.map { "in \($0)" } ?? "on the state directory's volume"
        return "not enough free space \(place) for another copy of the data"
    }

    /// What is left for a member; nil where nobody knows.
    func space(of member: String) -> DiskSpace? {
        disks.first { $0.members.contains(member) } ?? space
    }

    /// The state directory, and wherever else members store.
    fileprivate var spaces: [DiskSpace] {
        (space.map { [$0] } ?? []) + disks.filter { !$0.members.isEmpty }
    }
}

/// Removes what a member had stored that has left, the oldest first, for as long as the disk is
/// filling up. Every member has all of that, and so has a backup that is younger (safety rule 9).
func purge(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    let short = seen.spaces.filter(\.isShort)
    guard case .read(let record) = seen.record, !short.isEmpty,
        let backup = seen.soundBackup(record)
    else { return nil }
    for space in short {
        let trash = seen.spentTrash(on: space, record)
        guard let spent = trash.first(where: { $0.at < backup.time }) else { continue }
        return .act(
            [.purge(data: spent.path)],
            because: "\(space.summary), and the data of removed member \(spent.member) is on every "
                + "member and in backup \(backup.name)",
            .recovering
        )
    }
    return nil
}

/// Tells that the disk is filling up, and what could be removed. Without backups that is left to
/// somebody: the trash may be the only copy of what once was.
func noteDiskPressure(
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: inout Findings
) {
    for space in seen.spaces where space.isShort {
        findings.note(
            .degraded,
            "DiskPressure",
            "\(space.summary); members exit when the disk is full. \(advice(space, record, seen))",
            member: space.members.first ?? ""
        )
    }
}

private func advice(
    _ space: DiskSpace,
    _ record: ClusterRecord,
    _ seen: Observation
) -> String {
    if space.trash.isEmpty { return "Free up space; the cluster's trash has nothing to delete" }
    let spent = seen.spentTrash(on: space, record)
    let size = Quantity(bytes: space.trash.reduce(0) { $0 + $1.bytes })
    if spent.isEmpty {
        return "The cluster's trash holds \(size); keep it until all members are healthy, their "
            + "data hashes match, and you have a backup"
    }
    let paths = spent.map { quoted($0.path) }.joined(separator: " ")
    let freed = Quantity(bytes: spent.reduce(0) { $0 + $1.bytes })
    return
        "All members are healthy and their data hashes match, so the data of removed members is "
        + "not needed: `rm -r \(paths)` frees \(freed)"
}

/// As a shell takes it for one word.
private func quoted(_ path: String) -> String {
    let plain = path.utf8.allSatisfy { byte in
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "/"), UInt8(ascii: "-"),
            UInt8(ascii: "_"), UInt8(ascii: "."), UInt8(ascii: "+"), UInt8(ascii: ":"):
            true
        default: false
        }
    }
    if plain { return path }
    return "'"
        + path.split(separator: "'", omittingEmptySubsequences: false)
        .joined(separator: "'\\''") + "'"
}

extension Departure.Cause {
    /// It had nothing that the cluster has not. Whom somebody else took off the list may have had:
    /// `--force-new-cluster` on one member does that to all others.
    fileprivate var leavesNothing: Bool {
        switch self {
        case .scaledDown, .unhealthy, .fellBehind, .dataLost: true
        case .dataDamaged, .dataDiffers, .removed: false
        }
    }
}

extension Observation {
    /// What nobody needs: of members that the cluster has led out itself, and whose data nobody may
    /// want to look into. Once a majority was lost, whoever left before may hold the last copy of
    /// an acknowledged write.
    fileprivate func spentTrash(
        on space: DiskSpace,
        _ record: ClusterRecord
    ) -> [DiskSpace.Trash] {
        guard record.incarnation == 1, isWholeAndEqual(record) else { return [] }
        return space.trash.filter { trash in
            record.departed.contains { $0.member == trash.member && $0.cause.leavesNothing }
        }
    }

    /// The newest backup, if nothing speaks against it and nobody is about to go back.
    fileprivate func soundBackup(_ record: ClusterRecord) -> BackupObservation.Summary? {
        guard let backups, backups.problems.isEmpty, backups.drill?.hasFoundDamage != true,
            // The store has answered when it was asked last. That a backup has failed since may be
            // for want of the very room.
            let looked = backups.looked, looked >= backups.tried ?? looked,
            let last = backups.last, last.incarnation == record.incarnation,
            record.recovery == nil, spec.restore.map({ record.hasRestored($0.id) }) ?? true
        else { return nil }
        return last
    }

    /// Every voter serves, nobody comes or goes, and the last comparison found all of them equal
    /// and is not old.
    fileprivate func isWholeAndEqual(_ record: ClusterRecord) -> Bool {
        guard let electorate = Electorate(self), electorate.isWhole, alarms.isEmpty,
            record.members.allSatisfy({ $0.isVoter && $0.departure == nil }),
            let last = comparisons.last
        else { return false }
        let voters = record.members.map(\.name)
        return last.verdict(voters: voters) == .agreed && electorate.voters.count == voters.count
            && now.monotonic - last.at < max(spec.maintenance.hashCheck * 2, .seconds(600))
    }
}
