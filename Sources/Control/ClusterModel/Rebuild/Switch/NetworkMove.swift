package import ClusterAPI

/// The address and the block of ports that the members on one machine share.
package struct PortBlock: Hashable, Sendable, Codable, CustomStringConvertible {
    let address: String
    let firstPort: Int

    package var description: String { hostPort(address, firstPort) }

    package func slots(_ count: Int) -> [ClusterRecord.Slot] {
        (0..<count).map { .init(address: address, block: firstPort, number: $0) }
    }
}

extension ClusterRecord.Slot {
    /// A host name of its own does not depend on `spec.network`.
    package func matches(_ network: ClusterSpec.Network) -> Bool {
        domain != nil || address == network.address && [0, block].contains(network.basePort)
    }
}

extension ClusterRecord {
    package func portBlock(for network: ClusterSpec.Network) -> PortBlock {
        PortBlock(
            address: network.address,
            firstPort: network.basePort == 0 ? block : network.basePort
        )
    }
}

/// A rollout moves members to another address by replacing them, which needs a quorum. If they
/// cannot listen where they are, only a rebuild can follow `spec.network`.
extension ClusterView {
    /// The voters that cannot listen at an address that the spec no longer names, if the others
    /// are too few for a quorum. Otherwise empty.
    package var votersWithoutAddress: [MemberView] {
        guard list == nil, members.contains(where: { $0.observed.addressFault != nil }) else {
            return []
        }
        let presumed = presumedVoters
        let able = presumed.count { $0.observed.addressFault == nil && !$0.hasLostData }
        let total = presumed.count + (record.unmanagedVoters?.count ?? 0)
        if VoterSet.isMajority(able + record.startedUnmanagedVoters.count, of: total) { return [] }
        return presumed.filter { $0.observed.addressFault != nil }
    }

    /// Nil unless there are `votersWithoutAddress`.
    package var reasonToMove: String? {
        let voters = votersWithoutAddress
        return voters.first?.observed.addressFault.map { reasonToMove(voters.names, $0) }
    }

    package func reasonToMove(_ names: String, _ fault: String) -> String {
        "spec.network has changed, and \(names) cannot listen at the old address (\(fault))"
            + (seen.destinationFault.map { ", or at the new one (\($0))" } ?? "")
    }

    /// Why to replace a member whose old port keeps it down. The rollout would replace it too, but
    /// waits for it to be healthy.
    package func addressFailure(of member: MemberView) -> String? {
        guard let fault = member.observed.addressFault, member.health == .down,
            seen.destinationFault == nil, hasNotServed(member, for: spec.healing.unhealthyAfter)
        else { return nil }
        return reasonToMove(member.name, fault)
    }

    /// Where a rebuild must put its seeds; nil for the old members' slots.
    package var seedDestination: PortBlock? {
        guard seen.destinationFault == nil, !votersWithoutAddress.isEmpty else { return nil }
        return record.portBlock(for: spec.network)
    }

    /// The recovery only moves the cluster, and chose its source among all members' data.
    package var isLosslessMove: Bool {
        guard let recovery = record.activity.recovery else { return false }
        return recovery.destination != nil && recovery.restore == nil
            && record.startedUnmanagedVoters.isEmpty
            && members.allSatisfy { !$0.hasLostData || !$0.record.launched }
    }
}
