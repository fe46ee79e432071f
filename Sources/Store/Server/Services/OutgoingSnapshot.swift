import Cryptography
import DiskIO
import Encoding
import Keyspace
import Member
import NIOCore
import Storage
import Synchronization

/// The responses of one `Maintenance.Snapshot`, made from a view as they are needed. Its methods
/// block.
@safe
final class OutgoingSnapshot: @unchecked Sendable {  // one thread at a time
    private enum Source {
        case view(any BackendView, SnapshotPages)
        /// The pages that were left when the view had to be closed.
        case file(any DiskFile, offset: Int64)
        case closed
    }

    /// Another process truncated the file.
    private struct TruncatedSnapshotFile: Error {}

    /// etcd's chunk size.
    private static let messageBytes = 32 << 10

    private let spool: SnapshotSpool
    /// The field `version` of every response, encoded.
    private var versionField: [UInt8] = []
    private var source: Source
    private var description: SnapshotDescription?
    /// Nil for a described snapshot, and once it has been sent.
    private var checksum: SHA256?
    /// The rest of the last piece that was read.
    private var unsent: ArraySlice<UInt8> = []
    /// The bytes of the database that are in no response yet.
    private var remaining: Int64
    private let isCanceled = Atomic(false)

    /// Takes over the view, and closes it on failure too.
    init(of view: any BackendView, isDescribed: Bool, spool: SnapshotSpool) throws {
        do {
            let pages = try SnapshotPages(of: view, isDescribed: isDescribed)
            let version = try view.get(.meta, MetaKey.storageVersion)
            let text = String(decoding: version ?? [], as: UTF8.self)
            if !text.isEmpty { versionField.appendField(4, bytes: text.utf8) }
            (source, description, remaining) = (.view(view, pages), pages.description, pages.size)
        } catch {
            view.close()
            throw error
        }
        checksum = isDescribed ? nil : SHA256()
        self.spool = spool
    }

    /// Makes `releaseView` return early. Any thread may call it.
    func cancel() { isCanceled.store(true, ordering: .relaxed) }

    /// The next responses, encoded. Empty after the last.
    func next() throws -> [ByteBuffer] {
        guard remaining > 0 else {
            guard let sum = exchange(&checksum, with: nil)?.finalize() else { return [] }
            unsent = sum[...]
            return [try response(of: sum.count)]
        }
        var responses: [ByteBuffer] = []
        repeat {
            let count = Int(min(Int64(Self.messageBytes), remaining))
            remaining -= Int64(count)
            responses.append(try response(of: count))
        } while unsent.count >= Self.messageBytes
        return responses
    }

    /// Writes the remaining pages to a file, and closes the view.
    func releaseView() throws {
        guard case .view(let view, let pages) = source else { return }
        defer { view.close() }
        source = .closed
        let file = try spool.createOutgoing(databaseSize: remaining)
        source = .file(file, offset: 0)
        var size: Int64 = 0
        while case let piece = try pages.next(), !piece.isEmpty {
            if isCanceled.load(ordering: .relaxed) { return }
            try file.writePaced(piece, at: size)
            size += Int64(piece.count)
        }
    }

    func close() {
        switch exchange(&source, with: .closed) {
        case .view(let view, _): view.close()
        case .file(let file, _): spool.discard(file)
        case .closed: break
        }
    }

    private func read() throws -> [UInt8] {
        switch source {
        case .view(_, let pages): return try pages.next()
        case .file(let file, let offset):
            let piece = try file.read(at: offset, count: 16 * Self.messageBytes)
            source = .file(file, offset: offset + Int64(piece.count))
            return piece
        case .closed: return []
        }
    }

    /// A `SnapshotResponse` with the next `count` bytes as its `blob`. SwiftProtobuf would copy
    /// them three times.
    private func response(of count: Int) throws -> ByteBuffer {
        var head: [UInt8] = []
        if remaining > 0 { head.appendField(2, varint: UInt64(remaining)) }
        head.appendFieldHeader(3, length: count)
        let tail = versionField + (exchange(&description, with: nil)?.field ?? [])
        var response = ByteBufferAllocator().buffer(capacity: head.count + count + tail.count)
        response.writeBytes(head)
        var missing = count
        while missing > 0 {
            if unsent.isEmpty {
                unsent = try read()[...]
                guard !unsent.isEmpty else { throw TruncatedSnapshotFile() }
                checksum?.update(data: unsent)
            }
            let part = unsent.prefix(missing)
            unsafe part.withUnsafeBytes { _ = unsafe response.writeBytes($0) }
            unsent = unsent.dropFirst(part.count)
            missing -= part.count
        }
        response.writeBytes(tail)
        return response
    }
}
