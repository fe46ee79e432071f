package import ClusterAPI
package import ClusterModel

/// How large a cluster's volumes are at first, and how far they grow.
package struct VolumeSizes: Hashable, Sendable {
    /// The smallest disk of some clouds. It holds a database of 1 GiB.
    private static let small = Quantity(bytes: 4 << 30)

    package let initial: Quantity
    /// Equal to `initial` if volumes do not grow.
    package let limit: Quantity
    /// False if existing volumes keep their size, whatever `initial` is.
    package let isEnforced: Bool

    package static func members(of record: ClusterRecord) -> VolumeSizes {
        let storage = record.accepted.spec.storage
        let full = Quantity(bytes: max(1 << 30, need(forDatabase: storage.quota.bytes)))
        let limit = storage.maxSize ?? storage.size ?? full
        let initial = storage.size ?? min(record.defaults.growsVolumes ? small : full, limit)
        return VolumeSizes(
            initial: initial,
            limit: max(initial, limit),
            isEnforced: record.defaults.growsVolumes || storage.size != nil
                || storage.maxSize != nil
        )
    }

    package static func work(of record: ClusterRecord) -> VolumeSizes {
        let spec = record.accepted.spec
        if let size = spec.workPod.volumeSize {
            return VolumeSizes(initial: size, limit: size, isEnforced: true)
        }
        let members = members(of: record)
        return VolumeSizes(
            initial: members.initial,
            limit: members.limit,
            isEnforced: record.defaults.growsVolumes || spec.storage.maxSize != nil
        )
    }

    /// Room for the database, a received snapshot, the copy that defragmentation writes, and the
    /// WAL. A backup or a drill needs no more.
    package static func need(forDatabase bytes: Int64) -> Int64 {
        4 * min(bytes, Int64.max / 4)
    }

    /// Twice what is in use. A file system that has more free space than the volume's capacity is
    /// shared, and says nothing about the volume.
    package static func need(capacity: Int64, free: Int64) -> Int64 {
        2 * max(0, capacity - free)
    }

    /// Doubles, because some clouds allow only a few expansions a day.
    package func size(for need: Int64) -> Quantity {
        var bytes = initial.bytes
        while bytes < need, bytes < limit.bytes { bytes *= 2 }
        return min(Quantity(bytes: bytes), limit)
    }
}

extension ClusterRecord {
    var isEphemeral: Bool { accepted.spec.storage.isEphemeral }
}
