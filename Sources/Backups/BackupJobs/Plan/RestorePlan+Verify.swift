import Adapters
import Backup
import ClusterAPI
package import Controller

extension RestorePlan {
    /// Fails if a gap in the delta log keeps `latest` from reaching the last saved revision.
    func checkForGap() throws(OperatorError) {
        guard let gap, let series = listed?.store.series else { return }
        throw OperatorError(
            .damaged,
            "a restore of \(series.cluster) would stop at revision \(revision): \(gap)",
            at: series.place,
            remedy: "put the segments back, or take a full backup with `\(cliName) backup "
                + "create \(series.cluster.argument)`"
        )
    }

    /// Reads everything that the plan needs from its store, and marks damaged objects there.
    package func verify(tell: (String) -> Void) throws(OperatorError) {
        guard let listed else { return }
        try listed.verify(tell: tell)
        // The plan omits a damaged last segment, which has to be read to get marked.
        let needed = gap == nil ? segments : listed.contents.deltas(after: listed.backup)
        let reader = try SegmentReader(needed, from: listed.store)
        for index in needed.indices { _ = try reader.read(index, "reading", tell: tell) }
        try checkForGap()
        guard let users, let problem = users.problem else { return }
        let place = listed.store.series.place
        throw OperatorError(users.isDenied ? .store : .damaged, problem, at: place)
    }
}
