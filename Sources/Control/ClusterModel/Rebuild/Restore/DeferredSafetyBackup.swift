/// A restore's decision to make its safety backup from the trash, once the new cluster serves.
///
/// The snapshot would also have given the old cluster's last revision, which the new one must skip
/// (safety rule 28). A member's last reported position is used instead.
package struct DeferredSafetyBackup: Hashable, Sendable, Codable {
    /// What a serving member reported when the restore began.
    package var revision: Int64
    package var appliedIndex: UInt64
    /// The members to make the snapshot from. Empty until they have stopped.
    package var members: [String] = []
    /// The survivor's configuration, whose binary can read the data of all of them.
    package var launch: MemberLaunchConfig?
    /// True if the members' data may differ, so that one member's snapshot does not stand for all.
    package var hasDiverged: Bool?

    /// An entry adds at most one revision, so `Recovery.leap` covers this many later entries.
    fileprivate static let maxLaterEntries: UInt64 = 500_000_000
    /// No cluster appends `maxLaterEntries` entries in this time.
    static let maxDelay = Duration.seconds(600)

    package init(revision: Int64, appliedIndex: UInt64) {
        self.revision = revision
        self.appliedIndex = appliedIndex
    }

    /// Nil if the old data must be read first: its revision is unknown without a quorum, an
    /// automatic restore compares it with the backup's, and an unschedulable seed displaces the old
    /// Pods.
    package init?(for restore: PreparedRestore, _ seen: Observation) {
        guard restore.origin == .requested, VoterSet(seen).hasQuorum,
            seen.seedAbsence == nil, let probe = seen.serving.first?.probe,
            let revision = probe.revision,
            let index = probe.appliedIndex
        else { return nil }
        self.init(revision: revision, appliedIndex: index)
        if seen.suspectsCorruption { hasDiverged = true }
    }

    /// The members in the order in which Raft would elect them (safety rule 3, newest survivor).
    /// Those without a readable WAL come last.
    package static func rank(_ members: [String], by ends: [String: WALEnd]) -> [String] {
        func position(_ name: String) -> (UInt64, UInt64) {
            (ends[name]?.term ?? 0, ends[name]?.index ?? 0)
        }
        return members.sorted { position($0) > position($1) }
    }
}

extension ClusterRecord {
    /// Advances to `building` without a survivor. The safety backup later chooses among all
    /// members.
    package mutating func deferSalvage(nonce: String) {
        let (names, launch) = (members.map(\.name), members[0].launch)
        chooseSurvivor(names[0], walEnd: WALEnd(term: 0, index: 0, commit: 0), nonce: nonce)
        updateRecovery {
            $0.deferred?.members = names
            $0.deferred?.launch = launch
            $0.phase = .building
        }
    }

    /// Advances from a just-selected survivor to `building`, if the safety backup can be deferred.
    package mutating func deferSafetyBackupIfPossible(_ seen: Observation) {
        guard var deferred = activity.recovery?.deferred, let source = activity.recovery?.source,
            let survivor = member(source.survivor)
        else { return }
        let later = source.lastIndex - min(source.lastIndex, deferred.appliedIndex)
        guard later <= DeferredSafetyBackup.maxLaterEntries else {
            updateRecovery { $0.deferred = nil }
            return
        }
        var others: [(term: UInt64, index: UInt64, name: String)] = []
        for other in members where other.name != survivor.name && other.departure == nil {
            guard other.launch?.program == survivor.launch?.program,
                let observed = seen.member(other.name), observed.directory == .intact,
                let end = observed.walEnd
            else { continue }
            others.append((end.term, end.index, other.name))
        }
        others.sort { $0 > $1 }
        deferred.members = [survivor.name] + others.map { $0.name }
        deferred.launch = survivor.launch
        updateRecovery {
            $0.deferred = deferred
            $0.phase = .building
        }
    }
}

/// A finished restore whose safety backup has yet to be made from the trash.
package struct UnsavedData: Hashable, Sendable {
    /// The restore's ID.
    package var restore: String
    /// The number of this operator's attempts that failed for a reason that may lie in the data.
    package var failures = 0
    /// `isDamage` if none of the old members has usable data left.
    package var lastFailure: Recovery.Failure?
    /// When the last attempt failed, on the monotonic clock.
    package var failedAt: Duration?
    /// The safety backup is done, and the `ReplacedCluster` has yet to be released.
    package var isSaved = false

    package init(restore: String) {
        self.restore = restore
    }
}
