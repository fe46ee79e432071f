package import DiskIO
import Encoding
package import Raft

/// The write-ahead log, in etcd's file format.
///
/// It is a directory of segments, starting with `0000000000000000-0000000000000000.wal`. Each is a
/// stream of frames (see `FrameEncoder`) that hold records (see `Record`), followed by zeros:
///
/// - Segment 0: `crc 0 | metadata | marker 0 | entry 1 | state | entry 2 | entry 3 | state`
/// - Segment 1: `crc c | metadata | state | entry 4 | marker 3 | ...`
///
/// The checksum rolls over the data of all records, across segments: a segment's first record
/// repeats the previous segment's final value. An entry overwrites any earlier entries from its
/// index on. The zeros are written in advance, so that a sync changes neither the file's length nor
/// its block map.
///
/// A segment gets its name only after its header and the whole previous segment are synced, so only
/// the last segment can end in a torn write.
///
/// After a failed write or sync, every later call throws. Not thread-safe.
package final class WAL {
    package let directory: String
    /// Identifies the WAL's owner. Set at creation and repeated at the start of every segment.
    package let metadata: [UInt8]
    /// The index of the last entry appended, or of a later marker.
    package internal(set) var lastIndex = LogIndex.zero
    /// The last state appended.
    package internal(set) var hardState = HardState()
    /// The next segment, prepared by another thread.
    let spare: SpareSegment

    let disk: any Disk
    let segmentSize: Int64
    /// Oldest first; the last one is written to.
    var segments: [SegmentName]
    var tail: any DiskFile
    /// The end of what has been written to the tail.
    var position: Int64
    /// The offset up to which the last segment is allocated and zeroed.
    var filled: Int64
    /// How much of the last segment came in writes that are too large to gain from the zeros.
    var largeBytes: Int64 = 0
    var encoder: FrameEncoder
    /// Bytes written since the last sync.
    var unsynced: Int64 = 0
    /// Bytes of records written since the log was opened.
    var writtenBytes: Int64 = 0
    /// The newest marker that is durable together with a commit index that covers it.
    var marker = Marker.zero
    /// Appended markers that are not yet durable or not yet covered by the commit index.
    var laterMarkers: [Marker] = []
    var failure: WALError?

    /// The same as etcd's.
    package static let defaultSegmentSize: Int64 = 64_000_000
    /// The most that is written without a sync, plus one record. A hole further from the end cannot
    /// be a torn write.
    static let unsyncedBytesMax: Int64 = 4 << 20
    /// The buffer size that triggers a write.
    static let bufferedBytesMax = 1 << 20

    init(
        disk: any Disk,
        directory: String,
        segmentSize: Int64,
        metadata: [UInt8],
        segments: [SegmentName],
        tail: any DiskFile,
        position: Int64,
        filled: Int64,
        crc: CRC32C
    ) {
        self.disk = disk
        self.directory = directory
        self.segmentSize = segmentSize
        self.metadata = metadata
        self.segments = segments
        self.tail = tail
        self.position = position
        self.filled = filled
        encoder = FrameEncoder(crc: crc)
        spare = SpareSegment(disk: disk, directory: directory, segmentSize: segmentSize)
    }

    package static func exists(
        on disk: any Disk,
        directory: String
    ) throws(DiskError) -> Bool {
        guard let status = try disk.status(directory), status.isDirectory else { return false }
        return try disk.list(directory).contains { SegmentName($0) != nil }
    }

    /// The name of the segment being written.
    package var tailName: String { segments[segments.count - 1].description }
    package var tailPosition: Int64 { position }

    /// Closes the files. What was not synced may or may not survive.
    package func close() {
        failure = failure ?? .stopped
        tail.close()
        spare.discard()
    }
}

extension WAL {
    /// Zeroes the due pieces of the next segment on the caller's thread. `LogWriter` uses a
    /// background thread instead.
    package func prepareSpare() {
        while spare.prepareDuePiece() {}
    }
}
