package import ClusterAPI

/// The state of rebuilding a cluster from a survivor (safety rules 3 to 5) or from a backup.
///
/// It is part of the record, and each phase is persisted before any of its work is done, so that a
/// restarted operator resumes from it. The old cluster is unchanged until the end of `building`,
/// when the new one replaces it.
package struct Recovery: Hashable, Sendable, Codable {
    package enum Phase: String, Hashable, Sendable, Codable {
        /// All members are stopped, and confirmed to have exited.
        case stopping
        /// A snapshot is made from a copy of the survivor's data.
        case salvaging
        /// The snapshot is restored into the first members of the new cluster.
        case building
        /// The old members' directories are marked as retired and moved to the trash.
        case retiring
    }

    package var phase: Phase
    package var why: String
    package var at: Timestamp
    package var source: Source?
    package var salvaged: SourceSnapshot?
    /// The snapshot to build from instead of the survivor, whose data then only becomes a safety
    /// backup; nil when recovering from quorum loss with the survivor's data.
    @Shared package var restore: PreparedRestore?
    /// Set if that safety backup is made after the restore, which then skips `salvaging`.
    @Shared package var deferred: DeferredSafetyBackup?
    /// The number of failed attempts to snapshot the survivor for such a restore.
    package var failedSalvages: Int?
    /// The number of failed attempts to build a member from a backup that is newer than the
    /// survivor.
    package var failedBuilds: Int?
    /// The last failure counted in `failedSalvages` or `failedBuilds`.
    package var lastFailure: Failure?
    /// Set once stopped members' Pods have been deleted, so that the seed's Pod can be scheduled.
    package var room: FreedCapacity?
    /// Set once the seeds could not run with the old members' image or Pod settings.
    @Shared package var correction: SeedCorrection?
    /// Where the seeds listen; nil for the old members' slots.
    package var destination: PortBlock?
    /// The old members whose directories are yet to be moved to the trash.
    package var retiring: [String]
    /// The old cluster's ID, once the new cluster has replaced it.
    package var clusterID: String?

    package struct FreedCapacity: Hashable, Sendable, Codable {
        package var members: [String]
        package var at: Timestamp

        package init(members: [String], at: Timestamp) {
            self.members = members
            self.at = at
        }
    }

    package struct Failure: Hashable, Sendable, Codable {
        package var message: String
        /// The data is at fault, rather than the tool or the machine.
        package var isDamage: Bool

        package init(message: String, isDamage: Bool) {
            self.message = message
            self.isDamage = isDamage
        }
    }

    /// The survivor and the new cluster's token, which are chosen only once.
    package struct Source: Hashable, Sendable, Codable {
        package var survivor: String
        /// Term and index of its last log entry.
        package var lastTerm: UInt64
        package var lastIndex: UInt64
        /// The number of entries at the end of its log that it did not know to be committed.
        package var undecided: UInt64
        package var token: String
        /// The member whose slot and configuration the first seed takes, if not the survivor.
        package var model: String?
        /// True if its data is damaged. The last entry is then the last that can be read.
        package var isDamaged: Bool?

        package init(
            survivor: String,
            lastTerm: UInt64,
            lastIndex: UInt64,
            undecided: UInt64,
            token: String
        ) {
            self.survivor = survivor
            self.lastTerm = lastTerm
            self.lastIndex = lastIndex
            self.undecided = undecided
            self.token = token
        }
    }

    /// What a snapshot of damaged data had to leave out. Only a person may decide to go on with it.
    package struct Dropped: Hashable, Sendable, Codable {
        /// The keys or revisions, as text.
        package var what: String
        /// Of the intact records. The snapshot may end before it.
        package var newestRevision: Int64

        package init(what: String, newestRevision: Int64) {
            self.what = what
            self.newestRevision = newestRevision
        }
    }

    package struct SourceSnapshot: Hashable, Sendable, Codable {
        /// The path, relative to the cluster's directory.
        package var snapshot: String
        /// False for a copied database file, which has no trailing checksum.
        package var hasHash: Bool
        package var revision: Int64
        /// The amount added to `revision`, so that no revision is used twice.
        package var bump: Int64
        /// When the snapshot was made; nil in records written before this field existed.
        package var at: Timestamp?
        /// The number of leases in a survivor's snapshot; nil if unknown.
        package var leases: Int64?
        /// The names of its accounts; nil if unknown.
        package var accounts: [String]?
        /// True if a seed's data must have neither leases nor their keys.
        package var revokesLeases: Bool?
        /// The last entry in a snapshot of damaged data.
        package var end: WALEnd?
        @Shared package var dropped: Dropped?

        package init(snapshot: String, hasHash: Bool, revision: Int64, bump: Int64) {
            self.snapshot = snapshot
            self.hasHash = hasHash
            self.revision = revision
            self.bump = bump
        }
    }

    package init(why: String, at: Timestamp) {
        phase = .stopping
        self.why = why
        self.at = at
        retiring = []
    }
}

extension Recovery {
    /// How long clients are kept waiting for backed-up changes that the survivor lacks.
    package static let backupWait = Duration.seconds(1800)

    package func timeSinceSnapshot(at now: Timestamp) -> Duration { now.since(salvaged?.at ?? at) }

    /// The revision bump for a new cluster, so that no revision of the old one recurs with
    /// different contents (safety rule 28): a fifth of the last known revision, and at least one
    /// billion. It is capped, because a few hundred restores would otherwise exhaust the revisions.
    package static func leap(from last: Int64) -> Int64 {
        min(max(last / 5, 1_000_000_000), 100_000_000_000, (Int64.max - last) / 2)
    }
}

extension ClusterRecord {
    /// The first members of the new cluster, and that cluster's ID.
    package func seeds(of source: Recovery.Source) -> (members: [Member], clusterID: String)? {
        guard let model = member(source.model ?? source.survivor) else { return nil }
        let ordinals = activity.reservedSeed?.ordinals ?? [nextOrdinal]
        let names = ordinals.map { "\(name)-\($0)" }
        let slots = slots(forSeeds: names, like: model)
        let tls = model.hasPeerTLS
        let urls = slots.map { $0.peerURL(tls: tls) }
        let identity = ExpectedIdentity(peerURLs: urls, token: source.token)
        // A single seed is the last resort, and so depends on no other disk.
        let disks = names.count == 1 ? [] : (rollout?.target ?? applied).spec.storage.paths
        let seeds = names.indices.map { index in
            Member(
                name: names[index],
                ordinal: ordinals[index],
                slot: slots[index],
                id: identity.memberIDs[index],
                launched: true,
                hasLog: true,
                disk: disks.isEmpty ? nil : disks[index % disks.count],
                peerTLS: tls
            )
        }
        return (seeds, identity.clusterID)
    }

    /// Unless members have host names of their own, the seeds take the slots of the old members,
    /// which never run again. Clients then keep their endpoints, if those are still usable.
    func slots(forSeeds names: [String], like model: Member) -> [Slot] {
        if let domain = model.slot.domain { return names.map { Slot(member: $0, domain: domain) } }
        if let destination = activity.recovery?.destination {
            return destination.slots(names.count)
        }
        let block = PortBlock(address: model.slot.address, firstPort: model.slot.block)
            .slots(Slot.count)
        var slots = [model.slot]
        for slot in (staying + members).map(\.slot) + free(block) where !slots.contains(slot) {
            slots.append(slot)
        }
        return Array(slots.prefix(names.count))
    }

    /// Replaces the old cluster with the new one.
    package mutating func succeed(with seeds: [Member], clusterID: String, token: String) {
        let old = members
        unmanagedVoters = nil
        let oldID = self.clusterID
        updateRecovery { $0.clusterID = oldID }
        for member in old.reversed() { vacatePort(of: member) }
        members = seeds
        // Members that join later must not get the old address.
        if activity.recovery?.destination != nil {
            let network = accepted.spec.network
            applied.spec.network = network
            rollout?.target.spec.network = network
        }
        passOver(seeds.map(\.name))
        self.clusterID = clusterID
        self.token = token
        incarnation = nextTimelineNumber
        // A cluster that starts from a backup has data, so treat it as having served.
        advance(.replaceMembers)
        updateRecovery {
            $0.phase = .retiring
            $0.retiring = old.map(\.name)
        }
        guard isOnKubernetes, let recovery = activity.recovery, let restore = recovery.restore,
            let names = recovery.deferred?.members
        else { return }
        let held = ReplacedCluster(
            restore: restore.id,
            incarnation: previousTimelineNumber,
            members: names.compactMap { name in old.first { $0.name == name } },
            recovery: recovery
        )
        replaced = (replaced ?? []) + [held]
    }
}
