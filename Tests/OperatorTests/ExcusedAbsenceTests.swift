import ClusterModel
import Controller
import Testing

@Suite struct ExcusedAbsenceTests {
    @Test func `the end of a wait for a cordoned node is noted once, until the member serves`() {
        var history = MemberHistory()
        func observe(_ absence: UnavailableReason?, at seconds: Int) -> Duration? {
            var member = MemberObservation(
                name: "orders-0",
                directory: absence.map(DirectoryState.unreachable) ?? .intact,
                probe: Probe(absence == nil ? .serving : .unreachable)
            )
            history.update(member, at: .seconds(seconds))
            history.fill(&member)
            return member.excusedUntil
        }
        var drained = UnavailableReason("its Pod cannot be scheduled", isTransient: false)
        drained.awaitsUncordon = true
        let starting = UnavailableReason("its Pod is starting", isTransient: true)
        #expect(observe(drained, at: 0) == nil)
        #expect(observe(drained, at: 900) == nil)
        #expect(observe(starting, at: 910) == .seconds(910))
        #expect(observe(starting, at: 990) == .seconds(910))
        #expect(observe(nil, at: 1000) == nil)
    }
}
