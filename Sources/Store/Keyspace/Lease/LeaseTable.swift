/// All leases and their attached keys, in memory.
///
/// Leases are stored in the `lease` bucket. Attachments are stored only in each key's record, so
/// they are rebuilt at startup.
package struct LeaseTable {
    /// A key's lease, and its index in that lease's `keys`.
    private struct LeaseAttachment {
        var lease: LeaseID
        var position: Int
    }

    private var leases: [LeaseID: Lease] = [:]
    private var attachments: [[UInt8]: LeaseAttachment] = [:]

    var isWithoutKeys: Bool { attachments.isEmpty }

    package subscript(id: LeaseID) -> Lease? { leases[id] }

    /// All leases, sorted by ID.
    package var all: [Lease] { leases.values.sorted { $0.id < $1.id } }

    mutating func insert(_ lease: Lease) {
        leases[lease.id] = lease
    }

    mutating func setRemaining(_ seconds: Int64, of id: LeaseID) {
        leases[id]?.remainingTTL = seconds
    }

    mutating func raise(to minimum: Int64) {
        for (id, lease) in leases { leases[id]?.grantedTTL = max(lease.grantedTTL, minimum) }
    }

    /// Removes a lease that has no keys any more.
    mutating func remove(_ id: LeaseID) {
        guard leases.removeValue(forKey: id)?.keys.isEmpty == true else {
            fatalError("lease \(id) is unknown or still has keys attached")
        }
    }

    // MARK: Keys

    /// Attaches a key to a lease, replacing any earlier attachment. With 0 or an unknown lease, the
    /// key is only detached.
    mutating func attach(_ key: [UInt8], to lease: Int64) {
        let id = LeaseID(lease)
        if let attachment = attachments[key] {
            if attachment.lease == id { return }
            detach(key, from: attachment)
        }
        guard lease != 0, let position = leases[id]?.keys.count else { return }
        attachments[key] = LeaseAttachment(lease: id, position: position)
        leases[id]?.keys.append(key)
    }

    mutating func detach(_ key: [UInt8]) {
        if let attachment = attachments[key] { detach(key, from: attachment) }
    }

    /// Removes the key by moving the lease's last key into its slot.
    private mutating func detach(_ key: [UInt8], from attachment: LeaseAttachment) {
        attachments[key] = nil
        guard let last = leases[attachment.lease]?.keys.popLast() else {
            fatalError("lease \(attachment.lease) has no key to detach")
        }
        guard last != key else { return }
        leases[attachment.lease]?.keys[attachment.position] = last
        attachments[last]?.position = attachment.position
    }
}
