import Backup
import BackupJobs
package import ClusterAPI
package import ClusterModel

/// The records that the operator writes for a new cluster.
struct Founding {
    static let time = Timestamp(seconds: 0)

    let place: Int
    /// The cluster that it has its data from.
    private(set) var source: Letter?
    let saved: ModelStore.Saved
    let takeover: Hashed<Takeover>?
    let predecessors: [String]?
    private(set) var promotion: Promotion?

    init(by step: HistoryStep, in model: HistoryModel) {
        let (setting, stores) = (model.setting, model.stores)
        func latest(in place: Int) -> Letter? {
            stores[place].contents().choice(.name).timeline.flatMap { Letter(uid: $0.id.uid) }
        }
        switch step {
        case .promote(let followed): place = setting.place(besides: model[followed].place)
        case .rebuild(let own): (place, source) = (own, latest(in: own))
        case .clone(let own): (place, source) = (own, latest(in: 1 - own))
        case .rebuildFrom(let named): (place, source) = (model[named].place, named)
        case .startEmpty(let own): place = own
        case .startOver(let deleted): place = model[deleted].place
        default: fatalError("no cluster is created when \(step)")
        }
        var listed = stores[place].contents()
        var record = ClusterRecord(
            Letter.allCases[model.clusters.count],
            named: setting.name(in: place)
        )
        if case .promote(let followed) = step {
            var (point, inherited) = stores[model[followed].place].finalSync(following: followed)
            point.source = "\(setting.name(in: model[followed].place))"
            record.promote(point, inherited, at: Self.time)
            source = Letter(uid: point.uid)
            promotion = Promotion(of: record.cluster, record.timeline, from: point.timeline)
        } else if let source, let data = stores[model[source].place][source].last {
            var prepared = PreparedRestore(data, of: setting.name(in: model[source].place))
            let own =
                model[source].place == place ? data.origin.timeline : listed.present.last?.timeline
            prepared.past = own.map { InheritedMetadata(from: $0, in: listed) }
            record.restore(prepared, at: Self.time)
        } else {
            if case .startOver(let deleted) = step {
                record.predecessors = (model[deleted].predecessors ?? []) + [deleted.uid]
            }
            record.beginEmptyTimeline(at: Self.time)
        }
        guard let origin = record.origin else { fatalError("no origin when \(step)") }
        listed.add(origins: [origin])
        takeover = listed.firstTakeover(ignoresBackups: source == nil).map(Hashed.init)
        (saved, predecessors) = (.init(origin), record.predecessors)
    }
}

extension PreparedRestore {
    init(_ saved: ModelStore.Saved, of cluster: ClusterName) {
        self.init(.newest(id: "restore"), tried: Founding.time)
        (revision, ancestors) = (saved.revision, saved.origin.ancestors)
        parent = .init(
            cluster: "\(cluster)",
            timeline: saved.origin.timeline,
            backup: nil,
            revision: revision
        )
    }
}

/// The changes that the operator's steps make to a record, to begin a timeline.
extension ClusterRecord {
    init(_ letter: Letter, named cluster: ClusterName) {
        self = Self.planned
        (uid, name) = (letter.uid, cluster.name)
    }

    private static let planned = ClusterRecord(
        cluster: EtcdCluster(metadata: Metadata(name: "orders")),
        uid: "a",
        token: "orders-a",
        slots: [.init(address: "127.0.0.1", block: 23_790, number: 0)],
        source: "orders.yaml"
    )

    package mutating func promote(
        _ point: StandbyPoint,
        _ inherited: InheritedMetadata?,
        at now: Timestamp
    ) {
        activity = .planned
        advance(.standBy(nil))
        inheritance = inherited
        beginPromotion(from: point, asked: now, PromotionReport(), at: now)
        activity = .serving
    }

    package mutating func restore(_ prepared: PreparedRestore, at now: Timestamp) {
        if origins == nil, let past = prepared.past { inherit(past, at: now) }
        var recovery = Recovery(why: "a restore", at: now)
        recovery.restore = prepared
        activity = .planned
        advance(.clone(recovery))
        incarnation += 1
        beginTimeline(startingAt: prepared.revision + 1000, at: now)
        activity = .serving
    }
}

extension ClusterSpec.Restore {
    package static func newest(id: String) -> ClusterSpec.Restore {
        var wanted = ClusterSpec.Restore()
        (wanted.id, wanted.backup) = (id, "latest")
        return wanted
    }
}
