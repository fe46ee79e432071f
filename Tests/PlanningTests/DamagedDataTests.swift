import ClusterAPI
import ClusterModel
import Rules
import Testing

/// What happens to data that is corrupt, but still in place.
@Suite struct DamagedDataTests {
    private let damaged = DirectoryState.damaged("crc mismatch")

    /// Three stopped voters with these directories, long after the loss.
    private func stopped(_ states: DirectoryState..., hasBackup: Bool = true) -> Observation {
        var seen = Orders.healthy()
        for (index, state) in states.enumerated() { seen = seen.lost(index, state) }
        (seen.memberList, seen.quorumLostSince) = (nil, .zero)
        guard hasBackup else { return seen }
        seen.spec.backup.store.folder = "/backups"
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.last = BackupTests.last(ago: 60)
        return seen
    }

    private func approved(_ seen: Observation) -> Observation {
        let id = seen.known.clusterID
        return seen.with {
            $0.accepted.metadata.annotations["etcd-operator.dev/recover-cluster"] = id
        }
    }

    @Test(arguments: [DirectoryState.gone, .damaged("bad page")])
    func `several damaged voters and no other wait for a user`(third: DirectoryState) {
        let seen = stopped(damaged, damaged, third)
        let waiting = plan(seen)
        #expect(waiting.steps.isEmpty && waiting.blockedBy == .everythingLost)
        #expect(waiting.reason.contains("their machine"))
        #expect(waiting.reason.contains("recover-cluster"))
        #expect(seen.view.restoreToFetch == nil)
        #expect(approved(seen).view.restoreToFetch?.id == "data-loss-1")
    }

    @Test func `one damaged voter, or several beside an intact one, need no user`() {
        #expect(stopped(damaged, .gone, .gone).view.restoreToFetch?.id == "data-loss-1")
        var seen = Orders.healthy().lost(1, damaged).lost(2, damaged)
        seen.quorumLostSince = .zero
        #expect(plan(seen).steps == [.rebuild(.beginRecovery)])
    }
}
