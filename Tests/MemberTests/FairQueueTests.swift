import Member
import Testing

@Suite struct FairQueueTests {
    private var queue = FairQueue<String, String>()

    @Test
    mutating func
        `the fair queue alternates between submitters, however many jobs each has queued`()
    {
        for _ in 0..<300 { queue.append("storm", of: "storm") }
        for _ in 0..<100 { _ = queue.popFirst() }
        for _ in 0..<3 { queue.append("calm", of: "calm") }
        let next = (0..<6).compactMap { _ in queue.popFirst() }
        #expect(next == ["storm", "calm", "storm", "calm", "storm", "calm"])
    }

    @Test
    mutating func `a small job overtakes large jobs that many other submitters queued earlier`() {
        for owner in 0..<60 { queue.append("\(owner)", of: "\(owner)", cost: 20_000) }
        for _ in 0..<150 {
            if let owner = queue.popFirst() { queue.append(owner, of: owner, cost: 20_000) }
        }
        queue.append("list", of: "list", cost: 2_000)
        let next = (0..<8).compactMap { _ in queue.popFirst() }
        #expect(next.contains("list"))
    }

    @Test mutating func `a large job is not starved by small ones`() {
        queue.append("large", of: "large", cost: 100)
        let served = (0..<250).compactMap { _ in
            queue.append("small", of: "small")
            return queue.popFirst()
        }
        #expect(served.contains("large"))
    }

    @Test mutating func `the fair queue evicts the newest job of the submitter with the most jobs`()
    {
        for number in 0..<5 { queue.append("storm \(number)", of: "storm") }
        queue.append("calm", of: "calm")
        let dropped = queue.popLast()
        #expect(dropped == "storm 4" && queue.count == 5)
    }
}
