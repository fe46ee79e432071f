import Backup
import EtcdProto

/// What whoever watches a cluster has heard, for whoever saves it.
actor DeltaCollector {
    private var builder: DeltaBuilder

    init(_ builder: DeltaBuilder) {
        self.builder = builder
    }

    /// Returns why the log cannot go on; nil when it can.
    func add(_ answers: [WatchResponse]) -> DeltaBuilder.Flaw? {
        do throws(DeltaBuilder.Flaw) {
            for answer in answers { try builder.add(answer) }
            return nil
        } catch {
            return error
        }
    }

    func add(_ moment: Moment) { builder.add(moment) }
    func add(_ term: LeaseTerm) { builder.add(term) }
    func cut() -> Delta? { builder.cut() }

    var unknownLeases: [Int64] { builder.unknownLeases }
    var byteCount: Int64 { Int64(builder.byteCount) }
    /// The last revision that has arrived whole.
    var received: Int64 { builder.last }
    /// The last revision that is saved, or on its way.
    var saved: Int64 { builder.first - 1 }
}
