package import ClusterAPI
import Cryptography
import Encoding
package import EtcdProto
import SwiftProtobuf

/// A delta log segment, as described by its object name:
///
///     delta-<first>-<last>-<time>-<hash>-<previous>.zst      (`.zst.sealed` if encrypted)
///
/// `first` and `last` are revisions, padded to 19 digits so that names sort by revision. `time` is
/// that of the last `Moment`, in milliseconds since 1970. `hash` is the first 8 bytes of the
/// content's SHA-256, and `previous` is the preceding segment's hash, or 0 at the start of the log.
/// The names alone therefore reveal every gap, and no segment can pass for another.
///
/// A value takes only 64 bytes, because a listing may hold hundreds of thousands.
package struct DeltaObject: Hashable, Sendable {
    /// The timeline (`Backup.timelineName`).
    package let timelineName: String
    package let first: Int64
    package let last: Int64
    private let milliseconds: Int64
    let digest: UInt64
    let previousDigest: UInt64
    private let byteCount: UInt32
    package private(set) var isSealed: Bool

    /// A time by which revision `last` certainly existed.
    package var time: Timestamp { Timestamp(milliseconds: milliseconds) }
    /// `digest` as 16 hexadecimal digits.
    package var hash: String { paddedHexadecimal(digest) }
    package var previous: String { paddedHexadecimal(previousDigest) }
    /// Bytes in the store.
    package var size: Int64 { Int64(byteCount) }

    /// An upper bound on real revisions. A name with a higher one is forged, and could make
    /// revisions overflow.
    static let maxRevision: Int64 = 1 << 60

    /// The `previous` hash of the first segment.
    package static let none = String(repeating: "0", count: 16)

    /// - Parameter content: The encoded `Delta`.
    package init(
        _ delta: Delta,
        content: [UInt8],
        after previous: String,
        timelineName: String,
        isSealed: Bool
    ) {
        let pieces = [content[...]]
        self.init(delta, pieces, after: previous, timelineName: timelineName, isSealed: isSealed)
    }

    /// - Parameter pieces: From `Delta.pieces`.
    package init(
        _ delta: Delta,
        _ pieces: [ArraySlice<UInt8>],
        after previous: String,
        timelineName: String,
        isSealed: Bool
    ) {
        self.timelineName = timelineName
        first = delta.first
        last = delta.last
        milliseconds = delta.moments.last?.ended ?? 0
        digest = DeltaObject.digest(ofPieces: pieces)
        guard let before = UInt64(previous, radix: 16) else {
            fatalError("\(previous) is not the hash of a segment")
        }
        previousDigest = before
        self.isSealed = isSealed
        byteCount = 0
    }

    /// Parses an object name; nil if the object is not a segment.
    ///
    /// - Parameters:
    ///   - name: The full name, starting with the namespace.
    ///   - neighbor: A segment whose `timelineName` string is reused if equal, to save memory.
    package init?(name: String, size: Int64, beside neighbor: DeltaObject? = nil) {
        let parts = name.utf8.split(separator: UInt8(ascii: "/"))
        guard parts.count == 4, parts[3].starts(with: "delta-".utf8) else { return nil }
        isSealed = name.hasSuffix(".zst.sealed")
        guard isSealed || name.hasSuffix(".zst") else { return nil }
        let stem = parts[3].prefix { $0 != UInt8(ascii: ".") }
        let words = stem.split(separator: UInt8(ascii: "-")).map { Substring($0) }
        guard words.count == 6, let first = Int64(words[1]), let last = Int64(words[2]),
            let time = Int64(words[3]), 0 < first, first <= last,
            last <= DeltaObject.maxRevision, time >= 0,
            words[4].utf8.count == 16, let own = UInt64(words[4], radix: 16),
            words[5].utf8.count == 16, let before = UInt64(words[5], radix: 16)
        else { return nil }
        (self.first, self.last, byteCount) = (first, last, UInt32(clamping: size))
        (milliseconds, digest, previousDigest) = (time, own, before)
        let folder = String(decoding: parts[2], as: UTF8.self)
        if let neighbor, neighbor.timelineName == folder {
            timelineName = neighbor.timelineName
        } else {
            timelineName = folder
        }
    }

    /// Orders by timeline and revisions. Neither of two copies of a segment precedes the other.
    func precedes(_ other: DeltaObject) -> Bool {
        if timelineName != other.timelineName { return timelineName < other.timelineName }
        return rank < other.rank
    }

    private var rank: (Int64, Int64, Int64, UInt64, UInt64, Int) {
        (first, last, milliseconds, digest, previousDigest, isSealed ? 1 : 0)
    }

    /// The name within the timeline's directory.
    package var fileName: String {
        Self.prefix(startingAt: first)
            + "\(Self.digits(last))-\(milliseconds)-\(hash)-\(previous)"
            + ".zst\(isSealed ? ".sealed" : "")"
    }

    /// The name prefix of the segments that start at this revision.
    package static func prefix(startingAt revision: Int64) -> String {
        "delta-\(digits(revision))-"
    }

    private static func digits(_ revision: Int64) -> String {
        let text = String(revision)
        return String(repeating: "0", count: 19 - text.count) + text
    }

    static func digest(of content: [UInt8]) -> UInt64 { digest(ofPieces: [content[...]]) }

    private static func digest(ofPieces pieces: [ArraySlice<UInt8>]) -> UInt64 {
        var hash = SHA256()
        for piece in pieces { hash.update(data: piece) }
        return hash.finalize().prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
    }

    /// Compresses the segment's content, and encrypts it if there is a key.
    package func pack(_ content: [UInt8], _ ring: KeyRing, of cluster: ClusterName) -> [UInt8] {
        pack(pieces: [content[...]], ring, of: cluster)
    }

    package func pack(pieces: [ArraySlice<UInt8>], _ ring: KeyRing, of cluster: ClusterName)
        -> [UInt8]
    {
        var packed: [UInt8] = []
        let compressor = Compressor()
        // zstd sizes its tables for the input if it gets all of that at once.
        let isSmall = pieces.reduce(0) { $0 + $1.count } <= 1 << 20
        let inputs = isSmall ? [ArraySlice(pieces.joined())] : pieces
        for (position, input) in inputs.enumerated() {
            compressor.add(Array(input), isLast: position == inputs.count - 1) { packed += $0 }
        }
        guard isSealed, let key = ring.keys.first else { return packed }
        return seal(packed, key, of: cluster)
    }

    private func seal(_ packed: [UInt8], _ key: KeyRing.Key, of cluster: ClusterName) -> [UInt8] {
        var sealer = StreamEncryptor(key, context: name(in: cluster))
        return sealer.header + sealer.add(packed) + sealer.finish()
    }

    /// Prepares the segment for upload, encrypting it if it was packed before a key was configured.
    package func sealed(
        _ packed: [UInt8],
        _ ring: KeyRing,
        of cluster: ClusterName
    ) -> (part: DeltaObject, packed: [UInt8]) {
        guard !isSealed, let key = ring.keys.first else { return (self, packed) }
        var part = self
        part.isSealed = true
        return (part, part.seal(packed, key, of: cluster))
    }

    fileprivate func name(in cluster: ClusterName) -> String {
        "\(cluster.namespace)/\(cluster.name)/\(timelineName)/\(fileName)"
    }
}

extension BackupSeries.Contents {
    /// The segments to replay onto a backup, in order. The chain ends at a gap, or at a segment
    /// whose predecessor is not the stored one, since that belongs to a different history.
    ///
    /// - Parameter target: The revision at which the chain may end.
    package func deltas(after backup: Backup, upTo target: Int64 = .max) -> [DeltaObject] {
        backup.isAstray == true
            ? [] : deltas(of: backup.timelineName, after: backup.revision, upTo: target)
    }

    /// The segments that continue a timeline from a revision, in order and without a gap.
    package func deltas(of timelineName: String, after start: Int64, upTo target: Int64 = .max)
        -> [DeltaObject]
    {
        var chain: [DeltaObject] = []
        segments(of: timelineName).replay(after: start, upTo: target) { chain.appendToLog($0) }
        return chain
    }

    /// The last revision that a timeline can be restored to; nil if it has no backup. Gaps before
    /// the newest backup do not matter, and backups that are marked for deletion still count.
    package func end(of timelineName: String) -> Int64? {
        let own = backups.filter { $0.timelineName == timelineName }
        guard let newest = own.max(by: { $0.revision < $1.revision }) else { return nil }
        return replayEnd(from: newest)
    }

    /// The newest backup from which a revision can be reached, and the segments to replay onto it;
    /// nil if there is none.
    package func base(
        for revision: Int64,
        in timelineName: String
    ) -> (backup: Backup, deltas: [DeltaObject])? {
        let own = trusted.filter { $0.timelineName == timelineName }
        // Try safety backups last: a surviving member's data may end with uncommitted writes that
        // differ from those in the log.
        let inOrder = own.filter { $0.cause == .safety } + own.filter { $0.cause != .safety }
        let logStart = segments(of: timelineName).first?.first ?? .max
        for backup in inOrder.reversed() where backup.revision <= revision {
            if backup.revision < revision, backup.revision + 1 < logStart { continue }
            let deltas = deltas(after: backup, upTo: revision)
            if (deltas.last?.last ?? backup.revision) >= revision { return (backup, deltas) }
        }
        // A later backup also contains the revision, unless it was compacted.
        let later = own.first { $0.revision > revision && $0.compactRevision <= revision }
        return later.map { ($0, []) }
    }
}

extension BackupSeries {
    /// Stores one segment. Idempotent.
    ///
    /// - Parameter packed: The encoded segment, from `pack`.
    package func add(_ part: DeltaObject, _ packed: [UInt8]) throws(StoreError) {
        let name = name(of: part)
        do throws(StoreError) {
            if try put(packed, as: name, atMost: BackupSeries.maxDeltaBytes) == nil { return }
        } catch {
            // If the store did not respond, the segment may have been stored. The next attempt
            // checks.
            guard error.kind == .damaged || error.kind == .notFound else { throw error }
        }
        // A crash may have left a partial object under this name.
        try store.remove(name)
        guard try put(packed, as: name, atMost: BackupSeries.maxDeltaBytes) == nil else {
            throw StoreError(.unavailable, "another process is writing \(store.place)/\(name)")
        }
        try store.remove(damageName(of: part))
    }

    func name(of part: DeltaObject) -> String { part.name(in: cluster) }

    func damageName(of part: DeltaObject) -> String { name(of: part) + ".damaged" }

    /// Like `content`, but marks a damaged segment in the store, so that later restores know in
    /// advance.
    package func fetch(_ part: DeltaObject, _ ring: KeyRing) throws(StoreError) -> [UInt8] {
        if secondary != nil {
            return try fromEitherStore { copy throws(StoreError) in try copy.fetch(part, ring) }
        }
        do throws(StoreError) {
            return try content(of: part, ring)
        } catch {
            guard error.kind == .damaged else { throw error }
        }
        do throws(StoreError) {
            // Retry, because the data may only have been corrupted in transit.
            return try content(of: part, ring)
        } catch {
            if error.kind == .damaged { _ = try? store.create(damageName(of: part), []) }
            throw error
        }
    }

    package func delta(_ part: DeltaObject, _ ring: KeyRing) throws(StoreError) -> Delta {
        let content = try fetch(part, ring)
        do {
            return try Delta(serializedBytes: content)
        } catch {
            throw StoreError(.damaged, "cannot decode segment \(part.fileName)")
        }
    }

    /// Reads a segment and checks it against the hash in its name.
    package func content(
        of part: DeltaObject,
        _ ring: KeyRing
    ) throws(StoreError) -> [UInt8] {
        if secondary != nil {
            return try fromEitherStore { copy throws(StoreError) in
                try copy.content(of: part, ring)
            }
        }
        do throws(StoreError) {
            let stored = try store.read(name(of: part), atMost: BackupSeries.maxDeltaBytes)
            return try unpack(stored, of: part, ring)
        } catch {
            throw error.saying("segment \(part.fileName) cannot be used: \(error)")
        }
    }

    /// Decrypts and decompresses a segment, and checks it against the hash in its name.
    func unpack(
        _ stored: [UInt8],
        of part: DeltaObject,
        _ ring: KeyRing
    ) throws(StoreError) -> [UInt8] {
        let context = part.isSealed ? name(of: part) : nil
        return try Self.unpack(stored, digest: part.digest, sealedAs: context, ring)
    }

    static func unpack(
        _ stored: [UInt8],
        digest: UInt64,
        sealedAs context: String?,
        _ ring: KeyRing
    ) throws(StoreError) -> [UInt8] {
        var packed = stored
        if let context {
            var unsealer = StreamDecryptor(ring, context: context)
            packed = try unsealer.add(stored) + unsealer.finish()
        }
        var content: [UInt8] = []
        let decompressor = Decompressor()
        try decompressor.add(packed) { bytes throws(StoreError) in
            // Untouched pages take no memory, whereas growing would copy.
            if content.count > 4 << 20 { content.reserveCapacity(BackupSeries.maxDeltaBytes) }
            content += bytes
            guard content.count <= BackupSeries.maxDeltaBytes else {
                throw StoreError(.damaged, "the decompressed data is larger than expected")
            }
        }
        guard decompressor.isComplete, DeltaObject.digest(of: content) == digest else {
            throw StoreError(.damaged, "the content does not match its checksum")
        }
        return content
    }

    /// Segments are normally cut far below this.
    static let maxDeltaBytes = 1 << 28
}
