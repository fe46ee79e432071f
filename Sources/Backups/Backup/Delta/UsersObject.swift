package import ClusterAPI
import Encoding
package import EtcdProto
import SwiftProtobuf

/// A copy of all users and roles in a timeline's delta log, which is made whenever they change:
///
///     users-<auth>-<earlier auth>-<revision>-<time>-<hash>-<size>.zst[.sealed]
///
/// `.sealed` marks an encrypted copy.
///
/// The second to fourth numbers are those of the last check before the change, so a restore can
/// choose from the names alone.
package struct UsersObject: Hashable, Sendable {
    package let timelineName: String
    package let authRevision: UInt64
    /// The cluster still had this auth revision at `revision` and `time`.
    private let earlierAuthRevision: UInt64
    private let revision: Int64
    package let time: Timestamp
    private let digest: UInt64
    fileprivate var size = 0
    let isSealed: Bool

    fileprivate init(
        _ authRevision: UInt64,
        _ content: [UInt8],
        after check: (authRevision: UInt64, revision: Int64, time: Timestamp),
        timelineName: String,
        isSealed: Bool
    ) {
        (self.timelineName, self.authRevision, self.isSealed) = (
            timelineName, authRevision, isSealed
        )
        (earlierAuthRevision, revision, time) = check
        digest = DeltaObject.digest(of: content)
    }

    /// Parses an object name; nil for any other object, and for a partial file in a directory
    /// store.
    init?(_ object: StoredObject) {
        let path = object.name.split(separator: "/")
        guard path.count == 4, path[3].hasPrefix("users-") else { return nil }
        isSealed = path[3].hasSuffix(".zst.sealed")
        let words = path[3].prefix { $0 != "." }.split(separator: "-")
        guard isSealed || path[3].hasSuffix(".zst"), words.count == 7,
            let own = UInt64(words[1]), let earlier = UInt64(words[2]),
            let revision = Int64(words[3]), let milliseconds = Int64(words[4]),
            let digest = UInt64(words[5], radix: 16), words[6] == "\(object.size)"
        else { return nil }
        (timelineName, authRevision, earlierAuthRevision) = (String(path[2]), own, earlier)
        (self.revision, time) = (revision, Timestamp(milliseconds: milliseconds))
        (self.digest, size) = (digest, Int(object.size))
    }

    fileprivate func encryptionContext(in series: BackupSeries) -> String {
        "\(series.folder)/\(timelineName)/users-\(authRevision)-\(earlierAuthRevision)-\(revision)-"
            + "\(time.milliseconds)-\(paddedHexadecimal(digest))"
    }

    func name(in series: BackupSeries) -> String {
        "\(encryptionContext(in: series))-\(size).zst\(isSealed ? ".sealed" : "")"
    }

    /// Of two copies with the same users, the one with the more exact time of change comes first.
    fileprivate func precedes(_ other: UsersObject) -> Bool {
        (authRevision, other.exactness, other.revision, other.time, digest)
            < (other.authRevision, exactness, revision, time, other.digest)
    }

    /// Zero for a copy written to a store that missed the change, since the time of change is
    /// unknown.
    private var exactness: UInt64 { earlierAuthRevision < authRevision ? earlierAuthRevision : 0 }

    /// Whether the change may have happened by `point`.
    fileprivate func mayPrecede(_ point: UsersChoice.Point) -> Bool {
        switch point {
        case .revision(let target): revision < target
        case .time(let moment, revision: let target): (revision, time) < (target, moment)
        case .end(of: let target): revision <= target
        }
    }

    /// Whether nothing changed between that auth revision and the check before this copy.
    fileprivate func follows(_ earlier: UInt64) -> Bool { earlierAuthRevision <= earlier }

    fileprivate func decode(_ stored: [UInt8], in series: BackupSeries, _ ring: KeyRing)
        throws(StoreError) -> Delta
    {
        let context = isSealed ? encryptionContext(in: series) : nil
        let content = try BackupSeries.unpack(stored, digest: digest, sealedAs: context, ring)
        guard let delta = try? Delta(serializedBytes: content), !delta.authRows.isEmpty else {
            throw StoreError(.damaged, "it has no users")
        }
        return delta
    }
}

/// Chooses the users and roles to restore for a point in the delta log. If they changed at about
/// that time, the later ones are chosen, so that revoked access does not return.
package struct UsersChoice: Hashable, Sendable {
    package enum Point: Hashable, Sendable {
        /// When this revision was written.
        case revision(Int64)
        case time(Timestamp, revision: Int64)
        /// The last time at which the cluster was at this revision.
        case end(of: Int64)
    }

    /// Nil if the backup's own users and roles are chosen.
    package private(set) var object: UsersObject?
    /// The auth revision of the chosen users; nil if the backup does not record it.
    package private(set) var authRevision: UInt64?
    /// Whether a later copy shows that the users did not change again before the point.
    package private(set) var isConfirmed = false

    package init(at point: Point, from base: Backup, in contents: BackupSeries.Contents) {
        authRevision = base.authRevision
        if base.isAstray == true { return }
        let all = contents.users(of: base.timelineName)
        let own = base.authRevision ?? 0
        let isBaseLater =
            switch point {
            case .time(let time, revision: let revision):
                (revision, time) < (base.revision, base.time)
            case .revision(let revision), .end(of: let revision): revision < base.revision
            }
        if isBaseLater, case (let found?, true) = Self.last(in: all, by: point, after: 0),
            found.authRevision < own
        {
            (object, authRevision, isConfirmed) = (found, found.authRevision, true)
            return
        }
        (object, isConfirmed) = Self.last(in: all, by: point, after: own)
        authRevision = object?.authRevision ?? authRevision
    }

    private static func last(in all: [UsersObject], by point: Point, after start: UInt64)
        -> (UsersObject?, isConfirmed: Bool)
    {
        var found: UsersObject?
        for next in all where next.authRevision > found?.authRevision ?? start {
            guard next.mayPrecede(point) else {
                return (found, next.follows(found?.authRevision ?? start))
            }
            found = next
        }
        return (found, false)
    }
}

extension BackupSeries.Contents {
    /// Oldest first.
    package func users(of timelineName: String) -> [UsersObject] {
        users.filter { $0.timelineName == timelineName }.sorted { $0.precedes($1) }
    }

    /// The newest auth revision in a backup or the delta log; nil if none records one.
    package func savedAuthRevision(of timelineName: String) -> UInt64? {
        let fulls = kept.filter { $0.timelineName == timelineName && $0.cause != .safety }
        return (fulls.compactMap(\.authRevision) + users(of: timelineName).map(\.authRevision))
            .max()
    }
}

extension BackupSeries {
    /// Writes a copy of the users and roles to `store`. Idempotent.
    ///
    /// - Parameters:
    ///   - content: The encoded `Delta`, which has this auth revision.
    ///   - check: The last check before the change.
    package func add(
        users content: [UInt8],
        authRevision: UInt64,
        after check: (authRevision: UInt64, revision: Int64, time: Timestamp),
        to timelineName: String,
        _ ring: KeyRing
    ) throws(StoreError) {
        var object = UsersObject(
            authRevision,
            content,
            after: check,
            timelineName: timelineName,
            isSealed: !ring.isEmpty
        )
        var bytes: [UInt8] = []
        Compressor().add(content, isLast: true) { bytes.append(contentsOf: $0) }
        if let key = ring.keys.first {
            var sealer = StreamEncryptor(key, context: object.encryptionContext(in: self))
            bytes = sealer.header + sealer.add(bytes) + sealer.finish()
        }
        object.size = bytes.count
        let name = object.name(in: self)
        guard let found = try put(bytes, as: name, atMost: Self.maxDeltaBytes) else { return }
        // An earlier attempt has stored it with another nonce, or a crash has left a part of it.
        if (try? object.decode(found, in: self, ring)) != nil { return }
        try store.remove(name)
        if try put(bytes, as: name, atMost: Self.maxDeltaBytes) == nil { return }
        throw StoreError(.unavailable, "another process is writing \(store.place)/\(name)")
    }

    /// Returns a segment without changes, which replaces the users and roles.
    package func read(_ object: UsersObject, _ ring: KeyRing) throws(StoreError) -> Delta {
        if secondary != nil {
            return try fromEitherStore { copy throws(StoreError) in try copy.read(object, ring) }
        }
        let name = object.name(in: self)
        do throws(StoreError) {
            return try object.decode(store.read(name, atMost: Self.maxDeltaBytes), in: self, ring)
        } catch {
            throw error.saying("\(name) cannot be used: \(error)")
        }
    }
}
