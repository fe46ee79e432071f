import Cryptography
import DiskIO
import EtcdProto
import FoundationEssentials
import Keyspace
import Member
import NIOCore
import Storage
import SwiftProtobuf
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
    private let storageVersion: String
    private var source: Source
    private var description: SnapshotDescription?
    /// Nil for a described snapshot, and once it has been sent.
    private var checksum: SHA256?
    /// Bytes that did not fill a message.
    private var unsent: [UInt8] = []
    /// The bytes of the database that are in no response yet.
    private var remaining: Int64
    private let isCanceled = Atomic(false)

    /// Takes over the view, and closes it on failure too.
    init(of view: any BackendView, isDescribed: Bool, spool: SnapshotSpool) throws {
        do {
            let pages = try SnapshotPages(of: view, isDescribed: isDescribed)
            let version = try ReadOnlyBackend(view).get(.meta, MetaKey.storageVersion)
            storageVersion = String(decoding: version ?? [], as: UTF8.self)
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
            return try exchange(&checksum, with: nil).map { [try response($0.finalize()[...])] }
                ?? []
        }
        var bytes = exchange(&unsent, with: [])
        while bytes.count < min(Int64(Self.messageBytes), remaining) {
            let piece = try read()
            guard !piece.isEmpty else { throw TruncatedSnapshotFile() }
            checksum?.update(data: piece)
            bytes += piece
        }
        let end = bytes.count - (bytes.count == remaining ? 0 : bytes.count % Self.messageBytes)
        unsent = Array(bytes[end...])
        return try stride(from: 0, to: end, by: Self.messageBytes).map { start in
            let blob = bytes[start..<min(start + Self.messageBytes, end)]
            remaining -= Int64(blob.count)
            return try response(blob)
        }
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

    private func response(_ blob: ArraySlice<UInt8>) throws -> ByteBuffer {
        var response = SnapshotResponse()
        response.remainingBytes = UInt64(remaining)
        response.blob = unsafe blob.withUnsafeBufferPointer { unsafe Data(buffer: $0) }
        response.version = storageVersion
        var bytes: [UInt8] = try response.serializedBytes()
        if let first = exchange(&description, with: nil) { bytes += first.field }
        return ByteBuffer(bytes: bytes)
    }
}
