import Backup
import EtcdProto

/// Shares a `DeltaBuilder` between the task that watches the cluster and the task that saves
/// segments.
actor DeltaCollector {
    private var builder: DeltaBuilder

    init(_ builder: DeltaBuilder) {
        self.builder = builder
    }

    /// Returns why the log cannot continue; nil if it can.
    func add(_ answers: [WatchResponse]) -> DeltaBuilder.Discontinuity? {
        do throws(DeltaBuilder.Discontinuity) {
            for answer in answers { try builder.add(answer) }
            return nil
        } catch {
            return error
        }
    }

    func add(_ moment: Moment) { builder.add(moment) }
    func add(_ term: LeaseTerm) { builder.add(term) }
    func finish(at time: Int64, leaseTTL: Int64) { builder.finish(at: time, leaseTTL: leaseTTL) }
    func cut() -> Delta? { builder.cut() }

    var unknownLeases: [Int64] { builder.unknownLeases }
    var hasUnknownLeases: Bool { builder.hasUnknownLeases }
    var byteCount: Int64 { Int64(builder.byteCount) }
    /// The last revision that has been received completely.
    var received: Int64 { builder.last }
    /// The last revision that is saved or queued for upload.
    var saved: Int64 { builder.first - 1 }
}
