import ClusterAPI
import ClusterModel

extension Placement {
    /// Finds out whether the members can listen where they are, and where `spec.network` says.
    func observeAddresses(_ seen: inout Observation, _ record: ClusterRecord) async {
        guard record.activity.hasBootstrapped, !record.isExternal else { return }
        let network = seen.spec.network
        var inUse: [ClusterRecord.Slot] = []
        for (index, member) in record.members.enumerated() {
            let isStopped = seen.members[index].process == .none
            if !isStopped { inUse.append(member.slot) }
            if member.slot.matches(network) { continue }
            if isStopped {
                seen.members[index].addressFault = await fault(of: [member.slot], record)
            } else if seen.memberList == nil {
                // A member keeps running when the machine loses its address.
                seen.members[index].addressFault = await fault(ofAddress: member.slot.address)
            }
        }
        let hasFault = seen.members.contains { $0.addressFault != nil }
        guard hasFault || seen.memberList == nil && !inUse.isEmpty else { return }
        seen.destinationFault = await fault(ofAddress: network.address)
        guard hasFault, seen.destinationFault == nil else { return }
        // A rebuild stops the members first, so their own ports are no obstacle.
        let slots = record.portBlock(for: network).slots(1).filter { slot in
            !inUse.contains { $0.sharesPort(with: slot) }
        }
        seen.destinationFault = await fault(of: slots, record)
    }

    private func fault(of slots: [ClusterRecord.Slot], _ record: ClusterRecord) async -> String? {
        do throws(OperatorError) {
            try await checkFree(slots, for: record)
            return nil
        } catch {
            return OperatorError(error.code, error.what, at: error.place).description
        }
    }
}

extension ClusterRecord.Slot {
    fileprivate func sharesPort(with other: Self) -> Bool {
        let ports = [other.clientPort, other.peerPort]
        return address == other.address && (ports.contains(clientPort) || ports.contains(peerPort))
    }
}
