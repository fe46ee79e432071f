import ClusterAPI
import ClusterModel

extension Placement {
    /// Tries the addresses of the stopped members that `spec.network` has left behind. If one is
    /// unusable, also tries the address that a rebuild would give its first seed.
    func observeAddresses(_ seen: inout Observation, _ record: ClusterRecord) async {
        guard record.activity.hasBootstrapped, !record.isExternal else { return }
        let network = seen.spec.network
        var inUse: [ClusterRecord.Slot] = []
        for (index, member) in record.members.enumerated() {
            if seen.members[index].process != .none {
                inUse.append(member.slot)
            } else if !member.slot.matches(network) {
                seen.members[index].addressFault = await fault(of: [member.slot], record)
            }
        }
        guard seen.members.contains(where: { $0.addressFault != nil }) else { return }
        // A rebuild stops the members first, so their own ports are no obstacle.
        let slots = record.portBlock(for: network).slots(1).filter { slot in
            !inUse.contains { $0.sharesPort(with: slot) }
        }
        seen.destinationFault = await fault(of: slots, record)
    }

    private func fault(of slots: [ClusterRecord.Slot], _ record: ClusterRecord) async -> String? {
        do throws(OperatorError) {
            try await checkFree(slots, uid: record.uid)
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
