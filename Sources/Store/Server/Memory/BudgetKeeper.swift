import CLinux
import GRPC
import Keyspace
import Logging
import Member
import NIOCore
import NIOPosix

/// Keeps the member's limits in step with its `MemoryShare`, which changes when a Pod is resized
/// or other members start or stop, and with the size of its index. Confined to the member's loop.
final class BudgetKeeper {
    private let loop: MemberLoop
    private let responses: LargeResponses
    private let watches: WatchService
    private var shareBytes: Int?

    init(_ calls: ServiceCalls, _ watches: WatchService) {
        loop = calls.loop
        responses = calls.largeResponses
        self.watches = watches
    }

    /// Applies the share, and measures it again from time to time.
    func follow(_ share: MemoryShare) {
        guard !loop.isStopped else { return }
        let keyspace = loop.member.keyspace
        // The index may take the parts of smaller members.
        let left = min(share.bytes, share.unclaimedBytes - keyspace.indexBytes)
        let new = MemoryBudget(share: left)
        clinux_retain_only_below(Int32(new.largestKeptBuffer))
        if share.bytes != shareBytes {
            loop.logger.info(
                "set the memory budget",
                metadata: ["share-bytes": "\(share.bytes)", "members": "\(share.members)"]
            )
        }
        shareBytes = share.bytes
        // Also if nothing has changed: a snapshot reopens the member with its first budget.
        loop.member.limitWrites(
            pendingBytes: new.pendingBytes,
            waitingBytes: new.waitingBytes,
            indexBytes: MemoryBudget.indexLimit(within: share.unclaimedBytes)
        )
        let leastRoom = 2 * loop.member.configuration.maxRequestBytes
        keyspace.mostHeldBytes = new.heldBytes
        keyspace.roomForResponse = { [budget = responses.budget] in
            // A response exists twice while it is encoded. That of a single value is never cut.
            max((budget.largest - budget.usedBytes) / 2, leastRoom)
        }
        responses.budget.resize(to: new.responseBytes, largest: new.largestResponse)
        watches.follow(new)
        // Together, the members of a machine list its processes once in ten seconds.
        let pause = TimeAmount.seconds(10 * Int64(share.members))
        loop.eventLoop.assumeIsolated().scheduleTask(in: pause) { self.measure() }
    }

    private func measure() {
        NIOThreadPool.singleton.runIfActive(eventLoop: loop.eventLoop) {
            MemoryShare.measure()
        }.assumeIsolated().whenComplete { result in
            // It fails only while the process exits.
            if case .success(let share) = result { self.follow(share) }
        }
    }
}
