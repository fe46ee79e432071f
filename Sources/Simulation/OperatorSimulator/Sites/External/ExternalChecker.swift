import Backup
import ClusterAPI
import ClusterModel
import EtcdProto
import FoundationEssentials
import SimulationKit

/// Checks the timelines of an external etcd against its true generations.
final class ExternalChecker {
    /// A backup or a segment in the store.
    private struct SavedData {
        let name: String
        /// Nil for a full backup.
        let first: Int64?
        let last: Int64
        let isPartOf: (TrueTimeline) -> Bool
    }

    private unowned let etcd: ExternalEtcd
    /// The generation that each timeline began with, by the timeline's number.
    private(set) var beginnings: [Int: Int] = [:]
    /// The data of each timeline since its last unnoticed restore, by timeline ID.
    private var saved: [String: [SavedData]] = [:]
    /// The data of each timeline from before that restore.
    private var abandoned: [String: [SavedData]] = [:]
    private var lastSaved: SavedData?

    init(_ etcd: ExternalEtcd) { self.etcd = etcd }

    private var site: Site { etcd.site }

    func decides(_ plan: Plan, _ seen: Observation) {
        guard case .read(let record) = seen.record else { return }
        for case .external(let step) in plan.steps {
            switch step {
            case .create, .disarmNoSpace: continue
            case .defragment(let member): etcd.databases?.check(member, seen)
            case .recordMembers(let found):
                let known = (site.spec.endpoints ?? []) + record.members.map(\.clientURL)
                if found.contains(where: { !known.contains($0.clientURL) }) {
                    site.stage.count(.externalMemberFound)
                }
            case .beginTimeline where record.origin == nil:
                beginnings[record.incarnation] = etcd.lastProbed
            case .beginTimeline:
                site.stage.count(.externalTimelineBegun)
                beginnings[record.nextTimelineNumber] = etcd.lastProbed
                guard beginnings[record.incarnation] == etcd.lastProbed, !hasLostSavedKeys
                else { continue }
                site.report(
                    SiteChecker.timelines,
                    "the operator ends timeline \(record.timelineName) because \(plan.reason), "
                        + "but the etcd is still \(etcd.generations[etcd.lastProbed - 1])"
                )
            }
        }
    }

    // MARK: - Stored data

    func stores(_ backup: Backup) {
        let name = "backup \(backup.name) at revision \(backup.revision)"
        let data = SavedData(name: name, first: nil, last: backup.revision) { truth in
            String(truth.clusterID, radix: 16) == backup.clusterID
                && truth.hash(at: backup.revision) == backup.hash
        }
        if saved[backup.timelineName] == nil { checkConsent(to: backup) }
        add(data, to: backup.timelineName)
    }

    /// A timeline's first backup makes it the latest, which a recreated etcd needs a user for.
    private func checkConsent(to backup: Backup) {
        guard let number = beginnings[backup.incarnation], let lastSaved else { return }
        etcd.observe()
        let generation = etcd.generations[number - 1]
        guard generation.wasRecreated, !lastSaved.isPartOf(generation.truth),
            (site.tookOverAt ?? -1) < generation.truth.beganAt
        else { return }
        let text = "\(generation) displaced \(lastSaved.name) without a takeover"
        site.report(SiteChecker.data, text)
    }

    func stores(_ segment: DeltaObject, in bucket: Bucket) {
        let name = "the segment of revisions \(segment.first) to \(segment.last)"
        let store = SimulatedStore(bucket: bucket, site: site, process: OperatorRun(number: -2))
        let time = site.machine.wallNow
        let series = BackupSeries(of: site.machine.name, in: store, now: { time })
        let events: [EtcdProto.Event]
        do throws(StoreError) {
            events = try series.delta(segment, .none).events
        } catch {
            return site.report(SiteChecker.history, "\(name) cannot be read: \(error)")
        }
        let data = SavedData(name: name, first: segment.first, last: segment.last) { truth in
            events.map(\.kv.modRevision).elementsEqual(segment.first...segment.last)
                && events.allSatisfy { event in
                    let revision = event.kv.modRevision
                    let own = truth.changes[revision].flatMap { EtcdProto.Event($0, at: revision) }
                    return own?.type == event.type && own?.kv.key == event.kv.key
                        && own?.kv.value == event.kv.value
                }
        }
        add(data, to: segment.timelineName)
    }

    private func add(_ data: SavedData, to timeline: String) {
        func report(_ text: String) {
            site.report(SiteChecker.history, "in timeline \(timeline), \(text)")
        }
        etcd.observe()
        let sources = generations(with: [data])
        if sources.isEmpty { return report("\(data.name) has data that the etcd never had") }
        let earlier = saved[timeline] ?? []
        if generations(with: earlier + [data]).isEmpty {
            guard sources.contains(where: \.isConcealed) else {
                let others = "\(earlier.count) objects of \(generations(with: earlier))"
                return report("\(data.name) of \(sources) follows \(others)")
            }
            if data.first == nil, sources.allSatisfy({ sharesNoKey($0, with: earlier, data) }) {
                report("\(data.name) of \(sources) has none of the saved keys")
            }
            site.stage.count(.externalRestoreUnnoticed)
            abandoned[timeline, default: []] += earlier
            saved[timeline] = []
        }
        saved[timeline, default: []].append(data)
        lastSaved = data
        guard let first = data.first,
            let joined = abandoned[timeline]?.first(where: { old in
                (first - 1..<data.last).contains(old.last)
                    && generations(with: [old, data]).isEmpty
            })
        else { return }
        let other = "\(joined.name) of \(generations(with: [joined]))"
        report("\(data.name) of \(sources) continues \(other) without a gap")
    }

    /// Whether the creation revisions of the keys prove a replacement that no user has accepted.
    private func sharesNoKey(
        _ generation: ExternalEtcd.Generation,
        with earlier: [SavedData],
        _ data: SavedData
    ) -> Bool {
        guard let old = generations(with: earlier).last, let end = earlier.map(\.last).max(),
            site.tookOverAt ?? -1 < generation.truth.beganAt
        else { return false }
        return Self.sharesNoKey(old.truth, at: end, generation.truth, at: data.last)
    }

    /// Clients have deleted every saved key. After a compaction, that looks like a new etcd.
    private var hasLostSavedKeys: Bool {
        let truth = etcd.present.truth
        guard let lastSaved, etcd.present.compacted >= lastSaved.last else { return false }
        return Self.sharesNoKey(truth, at: lastSaved.last, truth, at: truth.story.revision)
    }

    private static func sharesNoKey(
        _ old: TrueTimeline,
        at saved: Int64,
        _ new: TrueTimeline,
        at revision: Int64
    ) -> Bool {
        let before = SimulatedSnapshot(old.commands).upTo(saved).creations
        let now = SimulatedSnapshot(new.commands).upTo(revision).creations
        return !before.isEmpty && !before.contains { key in now.contains { $0 == key } }
    }

    private func generations(with data: [SavedData]) -> [ExternalEtcd.Generation] {
        etcd.generations.filter { generation in data.allSatisfy { $0.isPartOf(generation.truth) } }
    }

    /// Whether a timeline has the etcd's present revision, in a backup or a segment.
    func hasPresentRevision(_ timeline: String) -> Bool {
        let truth = etcd.present.truth
        return (saved[timeline] ?? []).contains {
            $0.last == truth.story.revision && $0.isPartOf(truth)
        }
    }

    func expectPresentData(in data: Replica.AppliedState, _ owner: String) {
        let wanted = etcd.present.truth.story
        let keys = Set(wanted.store.keys).union(data.store.keys)
        guard let key = keys.filter({ wanted.store[$0] != data.store[$0] }).min() else { return }
        site.report(
            SiteChecker.data,
            "\(owner) has \(key) = \(data.store[key] ?? "nothing") at revision \(data.revision), "
                + "but \(etcd.present) has \(wanted.store[key] ?? "nothing") at revision "
                + "\(wanted.revision)"
        )
    }
}

extension Plan {
    /// The injected bug `SiteBug.ignoresDivergence`.
    mutating func keepTimeline(_ seen: Observation) {
        guard case .read(let record) = seen.record, record.origin != nil,
            case .external(.beginTimeline)? = steps.first
        else { return }
        (steps, recheckAfter) = ([], .seconds(5))
    }
}
