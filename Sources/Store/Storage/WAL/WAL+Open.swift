package import DiskIO

extension WAL {
    /// Reads a WAL and opens it for appending. A torn write at the end is truncated; corruption is
    /// an error. The returned contents are durable.
    ///
    /// - Parameter marker: The marker to start from, which must be in the WAL. Defaults to the
    ///   newest that the commit index covers.
    package static func open(
        on disk: any Disk,
        directory: String,
        from marker: Marker? = nil,
        skipping: Skipping? = nil,
        segmentSize: Int64 = defaultSegmentSize
    ) throws(WALError) -> (WAL, Contents) {
        let directory = Path.withoutTrailingSlash(directory)
        let reading = try WALScan(on: disk, directory: directory, from: marker, skipping: skipping)
        let contents = reading.contents
        do throws(DiskError) {
            for name in try disk.list(directory) where name.hasSuffix(".tmp") {
                try disk.removeAll(Path.join(directory, name))
            }
            let tail = try disk.open(reading.tailPath, .write)
            var filled = try tail.size()
            if contents.tornTail != nil {
                try tail.truncate(to: reading.end)
                filled = reading.end
            }
            // The page cache may hold data that is not on disk: unsynced after a kill, or marked
            // clean after a failed sync.
            try rewriteTail(tail, upTo: reading.end)
            try tail.truncate(to: filled)
            try tail.sync()
            try disk.syncDirectory(directory)
            let wal = WAL(
                disk: disk,
                directory: directory,
                segmentSize: segmentSize,
                metadata: contents.metadata,
                segments: reading.segments,
                tail: tail,
                position: reading.end,
                filled: filled,
                crc: reading.crc
            )
            wal.hardState = contents.hardState
            wal.lastIndex = contents.lastIndex
            wal.marker = contents.marker
            return (wal, contents)
        } catch {
            throw .disk(error)
        }
    }

    /// Rewrites the end of a segment in place. After a failed sync, the kernel marks the unwritten
    /// pages clean: reads return them and later syncs succeed, but a power loss drops them. Only
    /// writing them again makes a sync effective. This affects only the few megabytes written since
    /// the last sync.
    private static func rewriteTail(
        _ tail: any DiskFile,
        upTo end: Int64
    ) throws(DiskError) {
        var at = max(0, end - writeAgainBytes)
        while at < end {
            let bytes = try tail.read(at: at, count: Int(min(end - at, 1 << 20)))
            guard !bytes.isEmpty else { return }
            try tail.write(bytes, at: at)
            at += Int64(bytes.count)
        }
    }

    /// More than is ever written without a sync.
    private static let writeAgainBytes = 2 * unsyncedBytesMax

    /// Reads a WAL without modifying it.
    package static func read(
        on disk: any Disk,
        directory: String,
        from marker: Marker? = nil,
        skipping: Skipping? = nil
    ) throws(WALError) -> Contents {
        try WALScan(
            on: disk,
            directory: Path.withoutTrailingSlash(directory),
            from: marker,
            skipping: skipping
        ).contents
    }
}
