import Keyspace
import SimulationKit

/// Checks that all members have the same revision at each index and the same hash at each revision.
///
/// Revisions are cheap and are compared whenever a member pauses between entries. A hash scans all
/// rows, so each member is hashed only at the latest multiple of `interval` that it has passed.
struct AppliedStateChecker {
    static let name = "applied state equal"
    private let interval: Int64
    /// The revision at each index; 0 if unknown.
    private var revisions: [Int64] = []
    private struct Point: Hashable {
        let revision: Int64
        let compacted: Int64
    }
    private var hashes: [Point: UInt32] = [:]
    /// The last revision hashed on each machine.
    private var sampled: [Int64] = []

    init(interval: Int64) {
        self.interval = interval
    }

    /// Checks a member that is between entries.
    mutating func note(_ keyspace: Keyspace, of name: String, _ machine: Int) -> Violation? {
        let index = Int(keyspace.consistentIndex)
        while revisions.count <= index { revisions.append(0) }
        if revisions[index] == 0 {
            revisions[index] = keyspace.revision
        } else if revisions[index] != keyspace.revision {
            return Violation(
                Self.name,
                "at index \(index) \(name) has revision \(keyspace.revision), others had"
                    + " \(revisions[index])"
            )
        }
        let point = keyspace.revision / interval * interval
        while sampled.count <= machine { sampled.append(0) }
        guard point > sampled[machine] else { return nil }
        sampled[machine] = point
        return compareHash(of: keyspace, at: point, name)
    }

    /// Compares the hash at a revision with those of members at the same compact revision.
    mutating func compareHash(
        of keyspace: Keyspace,
        at revision: Int64,
        _ name: String
    ) -> Violation? {
        guard let hash = try? keyspace.hashKV(at: revision) else { return nil }
        let point = Point(revision: hash.hashedRevision, compacted: hash.compactRevision)
        guard let known = hashes[point] else {
            hashes[point] = hash.hash
            return nil
        }
        if known == hash.hash { return nil }
        return Violation(
            Self.name,
            "at revision \(hash.hashedRevision) \(name) has hash \(hash.hash), others had \(known)"
        )
    }

    /// Call when a machine's process exits, so that its next process is hashed again.
    mutating func forget(_ machine: Int) {
        if machine < sampled.count { sampled[machine] = 0 }
    }
}
