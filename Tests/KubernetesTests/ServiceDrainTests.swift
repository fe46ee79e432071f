import Agent
import AgentProtocol
import ClusterModel
import Controller
import KubernetesRuntime
import Testing

@Suite struct ServiceDrainTests {
    /// The seconds, of those given, at which the step may go ahead.
    private func admitted(at seconds: [Int], isPodReady: (Int) -> Bool) -> [Int] {
        var wait = ServiceDrain()
        return seconds.filter { second in
            wait.noteLeaveCommand(at: .seconds(second), isPodReady: isPodReady(second))
            return wait.isOver
        }
    }

    @Test func `draining a member from the Service ends two seconds after its Pod turns unready`() {
        let seconds = admitted(at: Array(0...6)) { $0 < 3 }
        #expect(seconds == [5, 6])
    }

    @Test func `draining a member from the Service ends after ten seconds if its Pod stays ready`()
    {
        let seconds = admitted(at: Array(0...10)) { _ in true }
        #expect(seconds == [10])
    }

    @Test
    func `the wait for a member to leave the Service resets after a 99 s gap, but not a 30 s one`()
    {
        let resumed = admitted(at: [0, 1, 100, 103, 105]) { $0 < 103 }
        #expect(resumed == [105])
        let slow = admitted(at: [0, 30, 60]) { _ in true }
        #expect(slow == [60])
    }

    @Test func `a drained member returns to the Service when the drain expires or it restarts`()
        async throws
    {
        let pod = try AgentFixture()
        try await pod.bootstrap()
        let leave = MemberCommand.leaveService(duration: .seconds(15))
        #expect(await pod.failure(leave, 3) == nil)
        #expect(!pod.agent.wantsClients)
        pod.container.advance(seconds: 15)
        #expect(pod.agent.wantsClients)
        #expect(await pod.failure(leave, 4) == nil)
        #expect(await pod.failure(.stop(gracePeriod: .seconds(10)), 5) == nil)
        #expect(await pod.failure(.start(arguments: [], state: .existing), 6) == nil)
        #expect(pod.agent.wantsClients)
    }

    @Test
    func `a terminating Pod keeps etcd running for two seconds, or exits at once if none runs`()
        async throws
    {
        let pod = try AgentFixture()
        try await pod.bootstrap()
        #expect(try pod.agent.shutDown() == false)
        #expect(pod.agent.wantsClients)
        pod.container.advance(seconds: 2)
        #expect(try pod.agent.shutDown() == true)
        #expect(try await pod.observe().processID == nil)
        #expect(try AgentFixture().agent.shutDown() == true)
    }
}
