/// Decides which client connections a member keeps.
///
/// Beyond `limit`, a connection gets a place in the reserve until its first bytes show whether it
/// is the operator's. The reserve always makes room for the next one, so that connections which
/// send nothing cannot block the listen queue, in which the operator waits too.
package struct ConnectionTable<ID: Hashable & Sendable>: Sendable {
    private struct Reserved: Sendable {
        let id: ID
        let address: String
        var hasClaimed = false
    }

    package let limit: Int
    private let reserveSize: Int
    /// The addresses of the connections that count toward the limit.
    private var admitted: [ID: String] = [:]
    private var counts: [String: Int] = [:]
    /// Oldest first.
    private var reserved: [Reserved] = []
    /// These have lost their place, but still have a file descriptor.
    private var closing: Set<ID> = []

    /// - Parameter reserve: With 0, further connections wait in the listen queue.
    package init(limit: Int, reserve: Int) {
        self.limit = limit
        reserveSize = reserve
    }

    package var isFull: Bool { admitted.count >= limit }

    package var mayAccept: Bool { !isFull || reserved.count + closing.count < reserveSize }

    /// The address with most connections, apart from the reserve.
    package var busiest: (address: String, count: Int)? {
        counts.max { ($0.value, $1.key) < ($1.value, $0.key) }.map { ($0.key, $0.value) }
    }

    package func isAdmitted(_ id: ID) -> Bool { admitted[id] != nil }

    /// Records an accepted connection. Returns another that must be closed to make room.
    package mutating func open(_ id: ID, from address: String) -> ID? {
        guard isFull, reserveSize > 0 else {
            admit(id, from: address)
            return nil
        }
        let evicted = reserved.count + 1 >= reserveSize ? evict() : nil
        reserved.append(Reserved(id: id, address: address))
        return evicted
    }

    /// Whether a connection in the reserve may stay, now that its first bytes have arrived.
    package mutating func decide(_ id: ID, claimsReserve: Bool) -> Bool {
        guard let index = reserved.firstIndex(where: { $0.id == id }) else { return false }
        if claimsReserve {
            reserved[index].hasClaimed = true
            return true
        }
        let address = reserved.remove(at: index).address
        guard !isFull else {
            closing.insert(id)
            return false
        }
        admit(id, from: address)
        return true
    }

    package mutating func close(_ id: ID) {
        guard let address = admitted.removeValue(forKey: id) else {
            reserved.removeAll { $0.id == id }
            closing.remove(id)
            return
        }
        counts[address, default: 0] -= 1
        if counts[address] == 0 { counts[address] = nil }
    }

    private mutating func admit(_ id: ID, from address: String) {
        admitted[id] = address
        counts[address, default: 0] += 1
    }

    /// Takes the oldest connection of the address that has most in the reserve, so that a flood
    /// displaces itself. One that has claimed its place goes only if all have.
    private mutating func evict() -> ID? {
        let silent = reserved.filter { !$0.hasClaimed }
        let candidates = silent.isEmpty ? reserved : silent
        var shares: [String: Int] = [:]
        for candidate in candidates { shares[candidate.address, default: 0] += 1 }
        let most = shares.values.max()
        guard let id = candidates.first(where: { shares[$0.address] == most })?.id else {
            return nil
        }
        reserved.removeAll { $0.id == id }
        closing.insert(id)
        return id
    }
}
