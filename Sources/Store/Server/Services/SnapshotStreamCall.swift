import Cryptography
import DiskIO
import EtcdProto
import FoundationEssentials
import GRPC
import Keyspace
import Logging
import Member
import NIOCore
import NIOPosix
import SwiftProtobuf

/// One call of `Maintenance.Snapshot`: streams the keyspace as an etcd database file, followed by
/// its checksum.
///
/// The file is written first, because each message states the remaining size, and so that the view
/// is held only as long as the disk needs. Each piece is then read once the client has taken most
/// of the previous ones, so a slow client costs disk space, not memory.
///
///     waiting -> (a free view) -> writing the file -> reading <-> sending -> over
final class SnapshotStreamCall {
    private let stream: ServerStream
    private let loop: MemberLoop
    private let spool: SnapshotSpool
    /// Why the client may not have the present data. Users can change while the call waits.
    private let denial: () -> EtcdError?
    /// Whether only the auth data was requested, for the delta log. Upstream etcd ignores that and
    /// sends everything.
    private let isUsersOnly: Bool
    private var file: (any DiskFile)?
    private var size: Int64 = 0
    private var offset: Int64 = 0
    private var checksum = SHA256()
    private var storageVersion = ""
    /// Another thread is using the file.
    private var isBusy = false
    private var isOver = false
    /// A slot of `snapshotFiles`.
    private var holdsSlot = false
    private var timer: Scheduled<Void>?
    private let startTime = NIODeadline.now()

    /// etcd's chunk size.
    private static let messageBytes = 32 << 10
    private static let pieceBytes = 8 * messageBytes
    /// The call fails if the client reads nothing for this long, since its slot blocks other
    /// snapshots.
    private static let readTimeout = TimeAmount.minutes(10)
    /// The next piece is read when fewer bytes than this are unsent.
    private static let unsentBytes = 2 * pieceBytes

    init(_ stream: ServerStream, _ loop: MemberLoop, denial: @escaping () -> EtcdError?) {
        self.denial = denial
        self.stream = stream
        self.loop = loop
        spool = loop.spool
        isUsersOnly = stream.metadata["snapshot-content"] == "users"
    }

    func start() {
        stream.onCancel = { self.end() }
        stream.onWritable = { self.sendMore() }
        let hasSlot = loop.snapshotFiles.take {
            self.holdsSlot = true
            guard !self.isOver else { return self.releaseSlot() }
            // Flush first, so that the snapshot includes all writes acknowledged before the call.
            self.loop.flushBackend { self.loop.perform { self.writeFile() } }
        }
        if !hasSlot { fail(.tooManyRequests) }
    }

    private func releaseSlot() {
        guard holdsSlot else { return }
        holdsSlot = false
        loop.snapshotFiles.release()
    }

    // MARK: Writing the file

    private struct WrittenSnapshot: Sendable {
        let file: any DiskFile
        let summary: SnapshotSummary
        let storageVersion: String
    }

    private func writeFile() {
        guard !isOver else { return releaseSlot() }
        if let error = denial() {
            releaseSlot()
            return fail(error)
        }
        let view: any BackendView
        do throws(BackendError) {
            let whole = try loop.backend.backend.openView()
            view = isUsersOnly ? UsersView(of: whole) : whole
        } catch {
            releaseSlot()
            fail(.snapshot(error))
            return loop.fail(.backend(error))
        }
        let spool = spool
        let databaseSize = isUsersOnly ? 0 : loop.backend.backend.sizeOnDisk
        work { () throws -> WrittenSnapshot in
            defer { view.close() }
            let file = try spool.createOutgoing(databaseSize: databaseSize)
            do {
                let summary = try SnapshotFile.write(view, to: file)
                let version = try Self.storageVersion(view)
                return WrittenSnapshot(file: file, summary: summary, storageVersion: version)
            } catch {
                spool.discard(file)
                throw error
            }
        } then: { result in
            switch result {
            case .success(let written):
                self.file = written.file
                self.size = written.summary.size
                self.storageVersion = written.storageVersion
                if self.isOver { self.discard() } else { self.sendMore() }
            case .failure(let error):
                self.loop.logger.error(
                    "failed to write snapshot for client",
                    metadata: ["why": "\(error)"]
                )
                if self.isOver { self.discard() } else { self.fail(.snapshot(error)) }
            }
        }
    }

    private static func storageVersion(_ view: any BackendView) throws(BackendError) -> String {
        var version = ""
        try view.scan(.meta, from: MetaKey.storageVersion) { key, value in
            guard [UInt8](copying: key) == MetaKey.storageVersion else { return false }
            version = String(decoding: [UInt8](copying: value), as: UTF8.self)
            return false
        }
        return version
    }

    // MARK: Sending

    private func sendMore() {
        guard let file, !isBusy, !isOver, stream.bufferedBytes < Self.unsentBytes else { return }
        guard offset < size else { return sendChecksum() }
        timer?.cancel()
        timer = loop.eventLoop.assumeIsolated().scheduleTask(in: Self.readTimeout) {
            self.fail(.timeout)
        }
        let (offset, count) = (offset, Int(min(Int64(Self.pieceBytes), size - offset)))
        let before = checksum
        work { () throws -> (piece: [UInt8], checksum: SHA256) in
            let piece = try file.read(at: offset, count: count)
            guard piece.count == count else { throw TruncatedSnapshotFile(path: file.path) }
            var checksum = before
            checksum.update(data: piece)
            return (piece, checksum)
        } then: { result in
            guard !self.isOver else { return self.discard() }
            switch result {
            case .success(let (piece, checksum)):
                self.checksum = checksum
                self.send(piece)
                self.sendMore()
            case .failure(let error): self.fail(.snapshot(error))
            }
        }
    }

    /// Another process truncated the file.
    private struct TruncatedSnapshotFile: Error {
        let path: String
    }

    private func send(_ piece: [UInt8]) {
        for start in stride(from: 0, to: piece.count, by: Self.messageBytes) {
            let blob = piece[start..<min(start + Self.messageBytes, piece.count)]
            offset += Int64(blob.count)
            send(blob: blob)
        }
    }

    private func send(blob: ArraySlice<UInt8>) {
        var response = SnapshotResponse()
        response.remainingBytes = UInt64(size - offset)
        response.blob = Data(blob)
        response.version = storageVersion
        do {
            let bytes: [UInt8] = try response.serializedBytes()
            stream.send(ByteBuffer(bytes: bytes))
        } catch {
            fail(.snapshot(error))
        }
    }

    private func sendChecksum() {
        send(blob: checksum.finalize()[...])
        checksum = SHA256()
        guard !isOver else { return }
        if !isUsersOnly { loop.backend.timings.snapshots.observe(startTime.secondsAgo) }
        end()
        stream.finish(.ok)
    }

    // MARK: Cleanup

    private func fail(_ error: EtcdError) {
        guard !isOver else { return }
        end()
        stream.finish(ServiceCalls.status(error))
    }

    private func end() {
        isOver = true
        timer?.cancel()
        timer = nil
        stream.onCancel = nil
        stream.onWritable = nil
        discard()
    }

    /// Removes the file and releases its slot, unless another thread is still using it.
    private func discard() {
        guard !isBusy else { return }
        releaseSlot()
        guard let file else { return }
        self.file = nil
        let spool = spool
        NIOThreadPool.singleton.submit { _ in spool.discard(file) }
    }

    private func work<Value: Sendable>(
        _ body: @escaping @Sendable () throws -> Value,
        then done: @escaping (Result<Value, any Error>) -> Void
    ) {
        isBusy = true
        NIOThreadPool.singleton.runIfActive(eventLoop: loop.eventLoop, body)
            .assumeIsolated()
            .whenComplete { result in
                self.isBusy = false
                done(result)
            }
    }
}

extension EtcdError {
    /// Uses gRPC's Unknown code, as etcd does for a plain Go error.
    fileprivate static func snapshot(_ error: any Error) -> EtcdError {
        EtcdError(code: GRPCCode.unknown.rawValue, message: "\(error)")
    }
}
