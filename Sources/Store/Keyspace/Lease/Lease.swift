internal import EtcdProto
internal import SwiftProtobuf

/// The replicated state of a lease: its TTL and attached keys. Only the leader knows the expiry
/// time.
package struct Lease: Sendable {
    package let id: LeaseID
    /// In seconds.
    package internal(set) var grantedTTL: Int64
    /// The remaining seconds at the last checkpoint; 0 if there is none.
    package internal(set) var remainingTTL: Int64
    /// The attached keys, in any order.
    var keys: [[UInt8]] = []

    package init(id: LeaseID, grantedTTL: Int64, remainingTTL: Int64 = 0) {
        self.id = id
        self.grantedTTL = grantedTTL
        self.remainingTTL = remainingTTL
    }

    package var sortedKeys: [[UInt8]] {
        keys.sorted { $0.precedes($1) }
    }

    // MARK: Storage

    /// The encoded `leasepb.Lease`.
    package var row: [UInt8] {
        var message = LeasepbLease()
        message.id = id.rawValue
        message.ttl = grantedTTL
        message.remainingTtl = remainingTTL
        return message.row("lease")
    }

    /// Nil if the row is not a valid lease.
    package init?(row: [UInt8]) {
        guard let message = try? LeasepbLease(serializedBytes: row), message.id != 0 else {
            return nil
        }
        self.init(
            id: LeaseID(message.id),
            grantedTTL: message.ttl,
            remainingTTL: message.remainingTtl
        )
    }
}

/// Lease settings that are not replicated. All members must be configured with the same values.
package struct LeaseSettings: Hashable, Sendable {
    /// Shorter TTLs are raised to this many seconds.
    package var minimumTTL: Int64
    /// Whether checkpoints outlive the process.
    package var persistsCheckpoints: Bool

    package init(minimumTTL: Int64 = 1, persistsCheckpoints: Bool = false) {
        self.minimumTTL = minimumTTL
        self.persistsCheckpoints = persistsCheckpoints
    }

    /// The longest lease that is granted: 285 years.
    package static let maximumTTL: Int64 = 9_000_000_000
}
