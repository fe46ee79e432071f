import Backup
import ClusterAPI
import Testing

@Suite struct BackupOrderTests {
    private func taken(_ counter: Int?, hour: Int, revision: Int64 = 7, incarnation: Int = 1)
        -> Backup
    {
        let time = noon.advanced(by: .seconds(3600 * hour))
        var new = backup(Backup.name(at: time, random: 1), at: time, incarnation: incarnation)
        (new.counter, new.revision) = (counter, revision)
        return new
    }

    @Test
    func `backups sort by the cluster's number of restores, then sequence number, not by time`() {
        let all = [
            taken(1, hour: 5, revision: 90), taken(2, hour: 9, revision: 40),
            taken(2, hour: 1, revision: 50), taken(1, hour: -3, incarnation: 2),
        ]
        #expect(Array(all.reversed()).inOrder() == all)
        #expect(all.inOrder(upTo: noon) == all)
    }

    @Test
    func `backups that an older release wrote without sequence numbers sort among numbered ones`() {
        let before = taken(nil, hour: 3, revision: 90)
        var counted = [taken(1, hour: 0, revision: 40), taken(2, hour: 9, revision: 40)]
        for index in counted.indices { counted[index].follows = before.name }
        let all = [before] + counted + [taken(nil, hour: 4, revision: 40)]
        #expect(Array(all.reversed()).inOrder() == all)
    }

    @Test func `backups without sequence numbers are ordered by time`() {
        let all = [taken(nil, hour: 0, revision: 90, incarnation: 2), taken(nil, hour: 1)]
        #expect(Array(all.reversed()).inOrder() == all)
        #expect(all.inOrder(upTo: noon) == [all[1], all[0]])
    }

    @Test func `retention keeps the newest backups after the clock was set back`() {
        var policy = ClusterSpec.Backup.Retention()
        (policy.policy, policy.keepLast) = (.keepLast, 3)
        var kept: [Backup] = []
        for counter in 1...9 {
            let new = taken(counter, hour: -5 * counter)
            let verdicts = Retention.verdicts(on: kept + [new], policy, at: new.time, upTo: noon)
            kept = verdicts.filter(\.isKept).map(\.backup)
        }
        #expect(kept.compactMap(\.counter) == [7, 8, 9])
    }

    @Test func `backup names keep their order after the clock was set back`() {
        let last = taken(1, hour: 5)
        let time = Backup.nameTime(at: noon, after: [last.name, "full-1"])
        #expect(time == last.time.advanced(by: .seconds(1)))
        #expect(last.mayPrecede(Backup.name(at: time, random: 0)))
        let others = [taken(1, hour: -1).name, taken(2, hour: 9000).name]
        #expect(Backup.nameTime(at: noon, after: others) == noon)
    }
}
