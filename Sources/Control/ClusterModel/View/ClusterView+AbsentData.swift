package import ClusterAPI

/// Lost data is destroyed, damaged or absent. By itself, the operator rebuilds no cluster without
/// absent data, which may hold the only copy of a write (safety rule 5, proven loss).
extension ClusterView {
    /// Whether this policy leaves a rebuild to a user, because lost data may return.
    package func awaitsAbsentData(under policy: ClusterSpec.QuorumLoss.Policy) -> Bool {
        // With a majority of the data, as in a move to another address, nothing is lost.
        policy != .acceptLoss && !record.isRecoveryApproved
            && members.contains(where: \.hasAbsentData) && hasLostQuorum
    }

    /// Why a rebuild that the operator began by itself must not go on; nil if it may.
    package var absenceDuringRebuild: String? {
        let policy = hasLostAllData ? spec.healing.dataLoss.policy : spec.healing.quorumLoss.policy
        guard awaitsAbsentData(under: policy) else { return nil }
        return "the data of \(members.filter(\.hasAbsentData).names) may still exist"
    }

    /// `lost (orders-1, orders-2)`, or where to look if some data may still exist.
    package func describeLoss(of lost: [MemberView]) -> String {
        let absent = members.filter(\.hasAbsentData)
        if absent.isEmpty { return "lost (\(lost.names))" }
        let places: [String] = absent.map { member in
            guard case .absent(let place)? = member.observed.whereabouts else {
                return "\(member.name): its files are gone, but were not seen deleted"
            }
            return "\(member.name): \(place)"
        }
        return "missing (\(lost.names)) and may still exist (\(places.joined(separator: "; ")))"
    }
}

extension MemberView {
    /// Its data is not in place, and nothing shows that it is destroyed. A member that a quorum
    /// has removed does not count.
    package var hasAbsentData: Bool {
        // A power loss can take a WAL that was never observed, but not the directory around it.
        let mayHaveWritten = record.hasLog || record.launched && directory == .gone
        guard hasLostData, directory.isBlank, mayHaveWritten, lifecycle != .removed else {
            return false
        }
        switch observed.whereabouts {
        case .destroyed?, .seenDeleted?: return false
        case .absent?, nil: return record.isSeenDeleted != true
        }
    }
}

extension MemberObservation {
    /// Nil if this observation shows neither a deletion nor data.
    var isSeenDeleted: Bool? {
        switch directory {
        case .intact, .damaged: return false
        default: return directory.isBlank && whereabouts == .seenDeleted ? true : nil
        }
    }
}
