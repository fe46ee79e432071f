import EtcdProto
import Member
import SeededRandom
import SimulationKit

/// Connections that close and are then refused.
extension World {
    /// What is down, although the member is running.
    package enum Refusal: CaseIterable, Sendable {
        /// A proxy in front of its peer port. The connections that it has opened stay.
        case inboundProxy
        /// All of its connections.
        case everything
        /// The same, but the member itself does not see them close.
        case unnoticed
    }

    /// Makes `target` refuse the connections of `peers` for a while.
    package func refuse(_ peers: [Int], at target: Int, _ refusal: Refusal, milliseconds: Int) {
        let end = stage.now + milliseconds * 1_000
        for peer in peers {
            let isTotal = refusal != .inboundProxy
            if isTotal {
                stage.network.cut(peer, target)
                stage.network.cut(target, peer)
            }
            if refusal == .everything {
                machines[target].member?.peerDisconnected(machines[peer].id)
            }
            redial(target, from: peer, hasOpenStreams: !isTotal, isCut: isTotal) {
                $0.stage.now < end
            }
            stage.plan(in: milliseconds * 1_000) { [unowned self] in
                if isTotal {
                    stage.network.join(peer, target)
                    stage.network.join(target, peer)
                }
                connect(peer, target)
            }
        }
    }

    func refuseConnections(_ generator: inout Generator) -> Bool {
        let refusal = generator.pick(Refusal.allCases)
        let share = generator.pick([0.4, 1])
        let time = generator.within(generator.pick([10...300, 300...5_000]))
        guard let leader else { return false }
        let peers = machines.indices.filter { $0 != leader && generator.chance(share) }
        guard !peers.isEmpty else { return false }
        refuse(peers, at: leader, refusal, milliseconds: time)
        stage.note(.fault, leader, 24, UInt64(peers.count), UInt64(time)) {
            let names = peers.map { machines[$0].name }.joined(separator: " ")
            return "refuses the connections of \(names) for \(time)ms (\(refusal))"
        }
        return true
    }

    /// As `StreamReader` does: `peer` sees its streams from `target` close after their last
    /// message, and dials again.
    ///
    /// - Parameter isCut: The refusal comes from whatever has cut the link.
    func redial(
        _ target: Int,
        from peer: Int,
        hasOpenStreams: Bool = false,
        isCut: Bool = false,
        whileRefusing isRefusing: @escaping (World) -> Bool
    ) {
        guard isCut || stage.network.areConnected(peer, target) else { return }
        let (id, delays) = (machines[target].id, stage.network.options.delay)
        stage.planArrival(at: peer, in: delays.upperBound + 1) { [unowned self] in
            guard isRefusing(self) else { return }
            machines[peer].member?.peerDisconnected(id)
            stage.planArrival(at: peer, in: 2 * refusalGenerator.within(delays)) {
                [unowned self] in
                guard isRefusing(self), let member = machines[peer].member,
                    !machines[peer].isReopening
                else { return }
                let before = member.counters.earlyCampaigns
                member.peerRefused(id, hasOpenStreams: hasOpenStreams)
                stage.count(.campaignedOnRefusal, by: member.counters.earlyCampaigns - before)
                wake(peer)
            }
        }
    }
}
