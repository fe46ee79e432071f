package import ClusterModel
import DiskIO
import Synchronization

/// Tells whether the files of a member whose directory is blank were deleted, or only moved or
/// hidden (safety rule 5, proven loss).
///
/// It tracks `data/member`, which holds the WAL and the database, and the newest WAL segment. The
/// data is deleted once neither has a name left. So is data that was moved to another file system.
package final class DeletionWitness: Sendable {
    private struct Tracked: Sendable {
        let identity: FileIdentity
        let file: any TrackedFile
    }

    private enum State: Sendable {
        case tracking([Tracked])
        case sawDeletion
    }

    /// By member.
    private let states = Mutex<[String: State]>([:])

    package init() {}

    /// Call it with each observation. Returns nil unless the directory is blank.
    package func observe(_ files: MemberDirectory, _ state: DirectoryState) -> Whereabouts? {
        switch state {
        case .intact, .damaged:
            track(files)
            return nil
        case .empty, .gone:
            if sawDeletion(of: files.member) { return .seenDeleted }
            if files.wasTakenByChaos { return .destroyed }
            return .absent("look for a moved or unmounted \(files.data)")
        case .misplaced, .aside, .foreign, .unknown, .unreachable: return nil
        }
    }

    /// Lets go of the member's files, so that their disk can be unmounted.
    package func release(_ member: String) {
        states.withLock { states in
            if case .tracking? = states[member] { states[member] = nil }
        }
    }

    package func forget(allBut members: [String]) {
        states.withLock { states in states = states.filter { members.contains($0.key) } }
    }

    private func tracked(_ member: String) -> [Tracked] {
        guard case .tracking(let files)? = states.withLock({ $0[member] }) else { return [] }
        return files
    }

    private func track(_ files: MemberDirectory) {
        let (disk, home) = (files.cluster.disk, files.data + "/member")
        // These are the files to keep if a deletion has just begun, and no others can be opened.
        var known = tracked(files.member)
        do throws(DiskError) {
            let segments = try disk.list(home + "/wal").filter { $0.hasSuffix(".wal") }
            var found: [Tracked] = []
            for path in [home] + segments.suffix(1).map({ "\(home)/wal/\($0)" }) {
                guard let status = try disk.status(path) else { break }
                let identity = FileIdentity(device: status.device, inode: status.inode)
                if let same = known.first(where: { $0.identity == identity }) {
                    found.append(same)
                } else {
                    found.append(Tracked(identity: identity, file: try disk.track(path)))
                }
            }
            if found.count == 2 { known = found }
        } catch {
            // Other files must not stand for these. Without any, a loss counts as an absence.
            if error.kind != .notFound { known = [] }
        }
        states.withLock { [known] in $0[files.member] = .tracking(known) }
    }

    private func sawDeletion(of member: String) -> Bool {
        if case .sawDeletion? = states.withLock({ $0[member] }) { return true }
        let files = tracked(member)
        // A file that cannot be examined is not known to be deleted.
        guard !files.isEmpty, files.allSatisfy({ (try? $0.file.isDeleted()) == true }) else {
            return false
        }
        // This also frees their space.
        states.withLock { $0[member] = .sawDeletion }
        return true
    }
}

extension MemberDirectory {
    /// `chaos` renames `data` to this and a time. The data then counts as destroyed.
    package static let chaosPrefix = "taken-by-chaos-"

    /// False if the directory is gone or cannot be read.
    fileprivate var wasTakenByChaos: Bool {
        let names = (try? cluster.disk.list(path)) ?? []
        return names.contains { $0.hasPrefix(Self.chaosPrefix) }
    }
}
