import Adapters
import Backup
package import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles

extension RestorePlan {
    /// The plan that the operator would make for this restore now. It changes nothing.
    package init(previewing goal: PointInTime, of cluster: ClusterName, in state: StateDirectory)
        throws(OperatorError)
    {
        let search = RestoreSearch(state: state, cluster: state.cluster(cluster), isPreview: true)
        guard let plan = try search.plan(for: goal, try search.cluster.record()).0 else {
            throw OperatorError(.usage, "the restore ID \(goal.wanted.id) is reserved")
        }
        self = plan
    }
}

/// Finds the source of a restore, in the cluster's own store or elsewhere.
struct RestoreSearch {
    let state: StateDirectory
    let cluster: ClusterDirectory
    /// A preview reads the segments that wait for upload where they are.
    var isPreview = false

    /// The requested source, or the backups of an earlier cluster with this name.
    ///
    /// - Parameter record: Nil if the cluster has none.
    /// - Returns: The plan, which is nil for a new cluster with no earlier data. With it, what the
    ///   cluster inherits from its timelines; nil if the store was not consulted or has none.
    func plan(
        for goal: PointInTime,
        _ record: ClusterRecord?
    ) throws(OperatorError) -> (RestorePlan?, InheritedMetadata?) {
        let wanted = goal.wanted
        var past: InheritedMetadata?
        if let record, !record.activity.hasStarted, try spec().store.isThere {
            do throws(OperatorError) {
                let series = try BackupSeries(of: cluster.name, spec())
                let contents = try storing { () throws(StoreError) in
                    try series.contents(without: record.predecessors ?? [])
                }
                past = contents.present.last.map {
                    InheritedMetadata(from: $0.timeline, in: contents)
                }
                var searched = contents
                // A requested restore of the newest data may run again after a deletion here.
                if record.predecessors != nil, try !mayRunAgain(wanted) {
                    searched = try storing { () throws(StoreError) in try series.contents() }
                }
                let earlier = try earlierClusterSource(of: record, wanted, in: searched, series)
                if let earlier { return earlier }
            } catch {
                guard [.store, .damaged].contains(error.code), let file = wanted.file else {
                    throw error
                }
                throw OperatorError(
                    .store,
                    "cannot determine whether restore \(wanted.id) has already run: \(error)",
                    remedy: "alternatively, remove spec.backup.store until the cluster has been "
                        + "restored from \(file)"
                )
            }
            if wanted.origin == .earlierCluster { return (nil, nil) }
        }
        let saved = wanted.file.flatMap { file in
            record?.restores?.first { cluster.backups.safetyPath(of: $0.id) == file }
        }
        if let saved, let stored = try cluster.saved(before: saved)?.backup {
            var safety = goal
            safety.wanted.backup = stored
            return try backup(safety)
        }
        if let url = wanted.url {
            return (RestorePlan(.web(WebFile(url, pause: host.block))), past)
        }
        if let secret = wanted.urlSecretRef {
            guard let url = wanted.secretURL else {
                let unsent = "the operator has not sent the URL in Secret \(secret.name)"
                throw OperatorError(.store, wanted.secretURLProblem ?? unsent)
            }
            return (RestorePlan(.web(WebFile(url, pause: host.block))), past)
        }
        guard let file = wanted.file else {
            let (source, own) = try backup(goal)
            // A clone has other data than its namesake had, and so other clients.
            if wanted.cluster != nil, try storeOf(wanted.cluster).0 != cluster.name {
                past?.defaults?.spec.tls = ClusterDefaults.current.spec.tls
            }
            return (source, own ?? past)
        }
        return (RestorePlan(try SnapshotSource(path: file, on: cluster.disk)), past)
    }

    /// Whether a user has requested the newest data under the cluster's own name.
    private func mayRunAgain(_ wanted: ClusterSpec.Restore) throws(OperatorError) -> Bool {
        let isEnd = wanted.isEnd && wanted.timeline == nil
        guard wanted.origin != .earlierCluster, wanted.backup == "latest", isEnd else {
            return false
        }
        return try storeOf(wanted.cluster).0 == cluster.name
    }

    /// The newest backup of an earlier cluster with this name, which was lost or deleted. It is
    /// used if that cluster already ran the requested restore, or if no restore was requested, so
    /// that its later writes are not lost too (safety rules 1 and 11).
    private func earlierClusterSource(
        of record: ClusterRecord,
        _ wanted: ClusterSpec.Restore,
        in contents: BackupSeries.Contents,
        _ series: BackupSeries
    ) throws(OperatorError) -> (RestorePlan, InheritedMetadata?)? {
        let past = contents.present
        let isAsked = wanted.origin != .earlierCluster
        let choice = contents.choice(isAsked ? .restored(wanted.id) : .name)
        if isAsked, let conflict = choice.conflict {
            throw OperatorError(
                .refused,
                "an earlier cluster has already run restore \(wanted.id), and \(conflict)",
                at: series.place,
                remedy: "give this restore a different id; for the newest data, let it restore "
                    + "the backup `latest`"
            )
        }
        // A cluster that left no backup has nothing to lose.
        let hasBackups = { (last: Timeline) in past.contains { $0.uid == last.id.uid } }
        let last = try series.timeline(of: choice).flatMap { found -> Timeline? in
            if hasBackups(found) { return found }
            guard let origin = found.origin, case .backup = contents.route(from: origin).start
            else {
                return isAsked ? nil : contents.timelines.last(where: hasBackups)
            }
            return found
        }
        // The newest backup holds the latest data and lists the restores that have run. Naming one
        // of the cluster's own backups stays possible, as the way around an unreadable one.
        if last != nil || wanted.backup == nil || wanted.cluster != nil {
            try series.checkReadable("latest", in: contents, of: nil)
        }
        guard let last else {
            // The unreachable store may hold this cluster's past (safety rules 1 and 11). A restore
            // from a backup proceeds, because that is how a cluster survives the loss of a store.
            if let outage = contents.outage, !isAsked || (wanted.backup == nil && past.isEmpty) {
                throw OperatorError(
                    .store,
                    "cannot rule out existing backups in \(outage.place): \(outage.failure)",
                    remedy: "if that store is gone for good, remove it from spec.backup"
                )
            }
            // Safety rule 1: even a damaged backup's manifest proves that the restore has run.
            if isAsked, let damaged = contents.damaged.last(where: { $0.hasSeen(wanted.id) }) {
                throw unclear("backup \(damaged.name) is damaged", series, wanted)
            }
            if !isAsked, let (name, problem) = contents.problems.min(by: { $0.key < $1.key }) {
                let cause: ProblemKind? = contents.unreadable.first { $0.name == name }?.cause
                let why = "backup \(name) cannot be used: \(problem)"
                throw unclear(why, series, wanted).caused(by: cause)
            }
            return nil
        }
        let policy = record.accepted.spec.healing.dataLoss.policy
        guard policy.isAutomatic else {
            throw unclear("spec.healing.dataLoss.policy is \(policy.rawValue)", series, wanted)
        }
        var newest = PointInTime(backup: "latest")
        newest.wanted.timeline = "\(last.id)"
        let found = try StoreSearch(KeyedSeries(series, try spec()), contents).plan(for: newest)
        guard let base = found.backup else { fatalError("a store's plan has a backup") }
        let writer = try storing { () throws(StoreError) in try series.writer(of: base) }
        let isDeletedHere = last.isDeleted && record.predecessors?.contains(last.id.uid) == true
        guard isDeletedHere || WriterIdentity(writer)?.isLike(cluster.writerPlace) == true else {
            let why = "they were taken \(RuntimeKind.current.elsewhere)"
            throw unclear(why, series, wanted)
        }
        // Without a user, it goes on only if the members' data went with their Pods, or the store
        // has every write.
        let storage = base.uid == last.id.uid ? base.resource?["spec"]?["storage"] : nil
        guard
            isAsked || policy == .acceptLoss || storage?["ephemeral"]?.value == .bool(true)
                || contents.notes.hasStoppedCleanly(last.id, at: found.revision)
        else { throw absentWrites(of: last.id, series, record) }
        return (found, InheritedMetadata(from: last.id, in: contents))
    }

    /// The error for when the earlier cluster's members may have writes that its backups lack.
    private func absentWrites(
        of timeline: TimelineID,
        _ series: BackupSeries,
        _ record: ClusterRecord
    ) -> OperatorError {
        let search =
            if record.isOnKubernetes {
                "look for retained PersistentVolumes of its members"
            } else if record.predecessors?.contains(timeline.uid) == true {
                "look for its members' data in \(state.root)/trash"
            } else {
                "check whether \(state.root) was moved, or is not mounted"
            }
        return OperatorError(
            .refused,
            "found existing backups of a cluster named \(series.cluster), which may lack its last "
                + "writes, because no clean stop has saved them",
            at: series.place,
            remedy: "\(search). To go on without those writes, restore the newest backup with "
                + "`\(cliName) restore \(series.cluster.argument) --force`, or set "
                + "spec.healing.dataLoss.policy to Never to start empty"
        )
    }

    /// The error for when a user must choose between restoring a backup and starting empty.
    private func unclear(
        _ why: String,
        _ series: BackupSeries,
        _ wanted: ClusterSpec.Restore
    ) -> OperatorError {
        let past = "found existing backups of a cluster named \(series.cluster)"
        let (what, other) =
            if wanted.origin == .earlierCluster {
                (past, "set spec.healing.dataLoss.policy to Never to start empty")
            } else {
                (
                    "\(past), which had already run restore \(wanted.id)",
                    "give this restore a different id to repeat it, without the writes since"
                )
            }
        return OperatorError(
            .refused,
            "\(what), and \(why)",
            at: series.place,
            remedy: "if that cluster still runs, stop this operator, or declare this cluster with "
                + "another name or store: a restore in a spec that they share rolls both back. "
                + "Only if it is gone, restore the newest backup with `\(cliName) restore "
                + "\(series.cluster.argument)`, or \(other)"
        )
    }

    private func spec() throws(OperatorError) -> ClusterSpec.Backup {
        guard let spec = try cluster.resource()?.spec.backup else {
            throw OperatorError(.notFound, "cluster \(cluster.name) not found")
        }
        return spec
    }

    /// A backup by its name or `latest`, of this cluster or another.
    private func backup(_ goal: PointInTime) throws(OperatorError)
        -> (RestorePlan, InheritedMetadata?)
    {
        let (wanted, name) = (goal.wanted, goal.wanted.backup ?? "")
        let other = wanted.cluster
        let record = other == nil ? try cluster.record() : nil
        let (owner, spec) = try storeOf(other)
        if !spec.store.isThere, let record,
            let origin = record.origins?.last(where: \.isRepeatable),
            wanted.origin == .dataLoss
        {
            var known = BackupSeries.Contents()
            known.add(origins: record.origins ?? [])
            if let source = try repetition(of: origin, for: wanted, in: known, nil, record) {
                return (source, nil)
            }
        }
        var series = try BackupSeries(of: owner, spec)
        series.isReadForClone = owner != cluster.name
        if other == nil, name == "latest" || !wanted.isEnd || goal.distance != nil {
            var isStored = false
            do throws(OperatorError) {
                if !isPreview { isStored = try storeLog(in: series) }
            } catch {
                // The store may be full or read-only, and still have all the other data.
                guard error.code == .store else { throw error }
            }
            if !isStored { series = try BackupSeries(of: owner, spec, with: cluster) }
        }
        let uploaded = state.cluster(owner).lastUpload(to: spec)
        let (store, uid) = (KeyedSeries(series, spec), record?.uid)
        let listed = try storing { () throws(StoreError) in try store.series.contents() }
        let known = other == nil ? cluster : nil
        let search = try StoreSearch(store, listed, uid: uid, known: known, uploaded: uploaded)
        let (contents, choice) = (search.contents, try search.timeline(for: wanted))
        let timeline = choice.chosen
        guard let id = timeline?.id ?? contents.backups.first(where: { $0.name == name })?.timeline
        else {
            let why = contents.problems[name].map { "cannot be used: \($0)" } ?? "not found"
            throw OperatorError(
                .notFound,
                "backup \(name) of \(series.cluster) \(why)\(contents.outageNote)",
                at: series.place,
                remedy: "list the backups with `\(cliName) backup list "
                    + "\(series.cluster.argument)`, or name a revision or a time"
            )
        }
        let isAutomatic = wanted.origin == .dataLoss
        // An automatic restore must not use the backups of another cluster with the same name.
        if isAutomatic, id.uid != uid {
            let what = "\(series.place) has no backup of this cluster, only of others with "
            throw OperatorError(
                .notFound,
                what + "the same name",
                remedy: series.isReadForClone
                    ? "name one in spec.restore.from.backup"
                    : "choose one with `\(cliName) restore \(owner.argument) --to BACKUP`"
            )
        }
        if isAutomatic, let timeline {
            try checkNothingNewer(than: timeline, in: contents, spec, uploaded: uploaded)
        }
        let isNew = record?.activity.hasStarted == false
        let past = other == nil ? InheritedMetadata(from: id, in: contents, isNew: isNew) : nil
        if wanted.isEnd, goal.distance == nil, let record, id.uid == uid, let timeline,
            timeline.backups.isEmpty, let origin = timeline.origin,
            let plan = try repetition(of: origin, for: wanted, in: contents, store, record)
        {
            return (plan, past)
        }
        let found = try search.plan(for: goal, in: choice)
        // An automatic restore has no user to ask, and outdated users are better than no data.
        if wanted.allowsOldUsers != true, !isAutomatic { try found.checkUsers() }
        return (found, past)
    }

    /// The name of a cluster, and where its backups are.
    ///
    /// - Parameter other: As in `spec.restore.from.cluster`; nil for this cluster.
    private func storeOf(_ other: String?) throws(OperatorError) -> (
        ClusterName, ClusterSpec.Backup
    ) {
        guard let other else { return (cluster.name, try spec()) }
        let parts = other.split(separator: "/").map(String.init)
        let namespace = parts.count == 2 ? parts[0] : cluster.name.namespace
        let owner = ClusterName(namespace: namespace, name: parts.last ?? other)
        // For a cluster that is unknown here, try this cluster's store.
        guard let its = try state.cluster(owner).resource()?.spec.backup, its.store.isThere else {
            return (owner, try spec())
        }
        return (owner, its)
    }

    /// How to rebuild a timeline that has no backup and whose initial data came from outside its
    /// store. Nil if the store has that data, or the spec no longer names its source.
    private func repetition(
        of last: TimelineOrigin,
        for wanted: ClusterSpec.Restore,
        in contents: BackupSeries.Contents,
        _ own: KeyedSeries?,
        _ record: ClusterRecord
    ) throws(OperatorError) -> RestorePlan? {
        let route = contents.route(from: last)
        guard case .elsewhere(let origin) = route.start else { return nil }
        var plan: RestorePlan
        if let parent = origin.parent {
            var (owner, spec) = try storeOf(parent.cluster)
            // A restore may have rolled back to before the promotion.
            let isOfSource = contents.origins.values.contains { other in
                other.cause == .promotion && other.parent?.timeline.uid == parent.timeline.uid
            }
            if isOfSource, parent.timeline.uid != record.uid {
                spec = record.accepted.spec.standbySource ?? spec
            }
            let series = try BackupSeries(of: owner, spec)
            let listed = try storing { () throws(StoreError) in try series.contents() }
            guard let first = listed.route(to: parent) else { return nil }
            plan = try StoreSearch(KeyedSeries(series, spec), listed).plan(along: first)
        } else if var declared = record.accepted.spec.restore, declared.id == origin.restore,
            declared.backup == nil
        {
            declared.secretURL = wanted.secretURL
            declared.secretURLProblem = wanted.secretURLProblem
            guard let first = try self.plan(for: PointInTime(declared), record).0 else {
                return nil
            }
            plan = first
        } else {
            return nil
        }
        try plan.add(route.legs, after: origin, from: own)
        plan.reach(contents.logEnd(after: last), of: last.timeline, in: cluster.name)
        (plan.wanted, plan.caveat) = (wanted, contents.unrestorableWrites(after: last.timeline))
        return plan
    }

    /// An automatic restore waits for an unreachable store that is known to hold newer data than
    /// the other. Only a user may abandon that data.
    private func checkNothingNewer(
        than timeline: Timeline,
        in contents: BackupSeries.Contents,
        _ spec: ClusterSpec.Backup,
        uploaded: StoredChange?
    ) throws(OperatorError) {
        guard let outage = contents.outage else { return }
        let start = timeline.backups.last?.revision ?? timeline.origin?.firstRevision ?? 0
        let timelineName = "\(timeline.id)"
        let reached = contents.deltas(of: timelineName, after: start).last?.last ?? start
        let stores = cluster.backups.memory().forStores(of: spec).stores ?? []
        let last = stores.first { $0.seen.place == outage.place }?.seen.last
        let hasNewerBackup = last.map {
            ($0.incarnation, $0.revision) > (timeline.id.incarnation, reached)
        }
        let hasNewerLog = (uploaded?.lastRevision(in: timelineName) ?? 0) > reached
        // The record of uploads may belong to a recovery by now, whose origin shows what was saved.
        let hasSurvivor = contents.originsInUse.contains { origin in
            guard origin.matchesParent == true, let parent = origin.parent else { return false }
            return parent.timeline == timeline.id && parent.revision > reached
        }
        guard hasNewerBackup == true || hasNewerLog || hasSurvivor else { return }
        throw OperatorError(
            .store,
            "the changes after revision \(reached) are only in \(outage.place): \(outage.failure)",
            remedy: "bring that store back, or accept the loss with `\(cliName) restore "
                + "\(cluster.name.argument)`"
        )
    }

    /// Uploads the segments that are still queued on this machine. The delta log writer exits with
    /// the members, and would upload them only after the cluster has been restored without them.
    ///
    /// - Returns: False if a delta log writer is still running. It uploads them itself, unless the
    ///   store fails.
    private func storeLog(in series: BackupSeries) throws(OperatorError) -> Bool {
        let log = LogDirectory(of: cluster.backups)
        if try onDisk({ () throws(DiskError) in try log.waiting().isEmpty }) { return true }
        let lock = try onDisk { () throws(DiskError) in try log.place.enter() }
        guard let lock else { return false }
        defer { lock.release() }
        var targets = WriteSet(series)
        if let fence = cluster.backups.memory().fence {
            let isOurs = try storing { () throws(StoreError) in
                try targets.admits(fence)
            }
            if !isOurs { return true }
        }
        let ring = try spec().keyRing()
        let waiting = try onDisk { () throws(DiskError) in try log.waiting() }
        try QueueCheck(log).check(waiting, against: series, ring)
        for part in waiting {
            cluster.restorePlace.tell("storing delta log segments up to revision \(part.last)")
            let packed = try onDisk { () throws(DiskError) in try log.packed(part) }
            let sealed = part.sealed(packed, ring, of: cluster.name)
            try storing { () throws(StoreError) in
                try targets.write { copy, _ throws(StoreError) in
                    try copy.add(sealed.part, sealed.packed)
                }
            }
            try onDisk { () throws(DiskError) in try log.remove(part) }
        }
        return true
    }
}

extension Backup {
    fileprivate func hasSeen(_ restore: String) -> Bool { restores?.contains(restore) ?? false }
}
