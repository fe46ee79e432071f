package import DiskIO
import Raft

/// Writes a bbolt file sequentially, holding only a few pages in memory. Buckets must be added in
/// name order, and rows in key order.
///
/// The file is a valid database only after `finish` writes the meta pages. The caller syncs it if
/// it must be durable.
package final class BoltWriter {
    private var pages: BoltPages
    private var root = BoltTree()
    /// The name of the bucket begun last.
    private var bucket: String?
    private var tree = BoltTree()
    /// Empty before a bucket's first row, as no key is.
    private var lastKey: [UInt8] = []
    private var isFinished = false

    /// Receives the pages in order from the third on, and at last the two meta pages.
    package typealias Output = (_ pages: [UInt8], _ offset: Int64) throws(DiskError) -> Void

    /// - Parameters:
    ///   - pageSize: A power of two from 1 KiB to 64 KiB.
    ///   - isTrial: Only the meta pages reach `output`, and no value is read.
    package init(pageSize: Int = 4096, isTrial: Bool = false, output: @escaping Output) {
        invariant(BoltFormat.pageSizes.contains(pageSize), "invalid page size \(pageSize)")
        pages = BoltPages(output, pageSize: pageSize, isTrial: isTrial)
    }

    /// `file` must be empty.
    package convenience init(_ file: any DiskFile, pageSize: Int = 4096) {
        self.init(pageSize: pageSize) { pages, offset throws(DiskError) in
            try file.writePaced(pages, at: offset)
        }
    }

    /// Ends the previous bucket and begins a new one, which may stay empty.
    package func begin(bucket name: String) throws(BoltError) {
        invariant(!isFinished, "bucket added to a finished snapshot")
        if let before = bucket, !Array(before.utf8).span.precedes(Array(name.utf8).span) {
            throw .outOfOrder(bucket: name)
        }
        try check(bucket: name, keyBytes: name.utf8.count, valueBytes: 0)
        try endBucket()
        (bucket, tree, lastKey) = (name, BoltTree(), [])
    }

    /// Adds a row to the bucket begun last.
    package func add(_ key: Span<UInt8>, _ value: Span<UInt8>) throws(BoltError) {
        invariant(!isFinished, "record added to a finished snapshot")
        invariant(bucket != nil, "record added to a snapshot before its first bucket")
        try check(bucket: bucket ?? "", keyBytes: key.count, valueBytes: value.count)
        guard lastKey.precedes(key) else { throw .outOfOrder(bucket: bucket ?? "") }
        lastKey.replace(with: key)
        try tree.add(key, value, to: &pages)
    }

    /// Ends the last bucket, writes the meta pages and returns the file's size.
    package func finish() throws(BoltError) -> Int64 {
        invariant(!isFinished, "a snapshot finished twice")
        try endBucket()
        bucket = nil
        isFinished = true
        let page = try root.finish(to: &pages)
        return try pages.finish(root: page)
    }

    private func endBucket() throws(BoltError) {
        guard let name = bucket else { return }
        var entry: [UInt8] = []
        if let leaf = tree.inlineLeaf(pageSize: pages.pageSize) {
            entry.append(littleEndian: UInt64(0))
            entry.append(littleEndian: UInt64(0))
            entry += leaf
        } else {
            entry.append(littleEndian: try tree.finish(to: &pages))
            entry.append(littleEndian: UInt64(0))
        }
        let flags = BoltFormat.bucketFlag
        try root.add(Array(name.utf8).span, entry.span, flags: flags, to: &pages)
    }

    private func check(
        bucket: @autoclosure () -> String,
        keyBytes: Int,
        valueBytes: Int
    ) throws(BoltError) {
        guard (1...BoltFormat.keyBytesMax).contains(keyBytes),
            valueBytes <= BoltFormat.valueBytesMax
        else {
            throw .badRow(bucket: bucket(), keyBytes: keyBytes, valueBytes: valueBytes)
        }
    }
}
