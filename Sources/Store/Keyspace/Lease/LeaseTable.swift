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
    private var places: [[UInt8]: LeaseAttachment] = [:]

    package var count: Int { leases.count }

    /// Whether no key is attached to any lease.
    var isWithoutKeys: Bool { places.isEmpty }

    package subscript(id: LeaseID) -> Lease? { leases[id] }

    /// All leases, sorted by ID.
    package var all: [Lease] { leases.values.sorted { $0.id < $1.id } }

    mutating func insert(_ lease: Lease) {
        leases[lease.id] = lease
    }

    mutating func setRemaining(_ seconds: Int64, of id: LeaseID) {
        leases[id]?.remainingTTL = seconds
    }

    /// Raises every granted TTL to at least `minimum`.
    mutating func raise(to minimum: Int64) {
        for id in leases.keys { leases[id]?.grantedTTL.raise(to: minimum) }
    }

    /// Removes a lease that has no keys any more.
    mutating func remove(_ id: LeaseID) {
        guard leases.removeValue(forKey: id)?.keys.isEmpty == true else {
            fatalError("lease \(id) is unknown or still has keys attached")
        }
    }

    // MARK: Keys

    func lease(of key: [UInt8]) -> LeaseID? { places[key]?.lease }

    /// Attaches a key to a lease, replacing any earlier attachment. With 0 or an unknown lease, the
    /// key is only detached.
    mutating func attach(_ key: [UInt8], to lease: Int64) {
        let id = LeaseID(lease)
        if let place = places[key] {
            if place.lease == id { return }
            detach(key, from: place)
        }
        guard lease != 0, let position = leases[id]?.keys.count else { return }
        places[key] = LeaseAttachment(lease: id, position: position)
        leases[id]?.keys.append(key)
    }

    mutating func detach(_ key: [UInt8]) {
        if let place = places[key] { detach(key, from: place) }
    }

    /// Removes the key by moving the lease's last key into its slot.
    private mutating func detach(_ key: [UInt8], from place: LeaseAttachment) {
        places[key] = nil
        guard let last = leases[place.lease]?.keys.popLast() else {
            fatalError("lease \(place.lease) has no key to detach")
        }
        guard last != key else { return }
        leases[place.lease]?.keys[place.position] = last
        places[last]?.position = place.position
    }
}

extension Int64 {
    fileprivate mutating func raise(to minimum: Int64) {
        self = Swift.max(self, minimum)
    }
}
