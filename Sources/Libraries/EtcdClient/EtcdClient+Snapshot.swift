import Essentials
import EtcdProto
import GRPC
package import NIOCore
import SwiftProtobuf
package import TLS

extension EtcdClient {
    /// A client for backups. Its keepalive pings detect a member that stalls during a long
    /// response, and a member at its connection limit admits it.
    package static func forSnapshots(
        endpoint: String,
        group: any EventLoopGroup,
        user: EtcdUser.Source? = nil,
        tls: TLSSettings.Source? = nil
    ) -> EtcdClient {
        var configuration = GRPCClientConfiguration()
        // etcd closes connections that ping more often than every five seconds.
        configuration.keepaliveTime = .seconds(10)
        // Bounds a job's memory: a watch that is behind gets a thousand revisions at once.
        configuration.maxReceiveMessageSize = 64 << 20
        configuration.claimsReserve = true
        return EtcdClient(
            endpoint: endpoint,
            group: group,
            user: user,
            tls: tls,
            configuration: configuration
        )
    }

    /// Starts streaming a point-in-time snapshot of the member's database.
    ///
    /// - Parameter timeout: For the entire transfer.
    package func snapshot(
        timeout: TimeAmount,
        content: SnapshotContent = .plain
    ) async -> Result<SnapshotStream, EtcdClientError> {
        do throws(GRPCStatus) {
            let request = try encode(SnapshotRequest())
            var metadata = try await streamAuthMetadata()
            if content != .plain { metadata.add("snapshot-content", content.rawValue) }
            let due = NIODeadline.now() + EtcdClient.defaultTimeout
            let connection = try await connected(by: due)
            let path = "/etcdserverpb.\(SnapshotStream.operation)"
            let stream = await connection.stream(path, metadata: metadata, timeout: timeout)
            try await stream.send(ByteBuffer(bytes: request))
            stream.finish()
            return .success(SnapshotStream(endpoint: endpoint, messages: stream.messages))
        } catch {
            return .failure(SnapshotStream.failure(error, endpoint))
        }
    }
}

/// What a snapshot is asked to hold. Upstream etcd and older members send a plain one instead.
package enum SnapshotContent: String, Sendable {
    /// The database, followed by its SHA-256.
    case plain
    /// The same with only users and roles.
    case users
    /// The database alone, with a description in the first response.
    case described
}

/// An incoming etcd snapshot file.
package struct SnapshotStream {
    static let operation = "Maintenance/Snapshot"

    let endpoint: String
    var messages: ClientStream.Messages
    /// The messages that have arrived, and are in no piece yet.
    var arrived: ArraySlice<ByteBuffer> = []

    /// Larger pieces wait longer in the reader's queues, and fragment its heap.
    private static let pieceBytes = 256 << 10

    package struct Piece {
        package let bytes: [UInt8]
        /// The number of bytes remaining, as reported by the member.
        package let left: UInt64
        /// The encoded fields of these responses that etcd does not define.
        package let unknownFields: [UInt8]
    }

    /// The next bytes that have arrived; nil at the end.
    package mutating func next() async -> Result<Piece?, EtcdClientError> {
        do throws(GRPCStatus) {
            if arrived.isEmpty {
                guard let batch = try await messages.nextBatch() else { return .success(nil) }
                arrived = batch[...]
            }
            var bytes: [UInt8] = []
            bytes.reserveCapacity(Self.pieceBytes)
            var left: UInt64 = 0
            var unknown: [UInt8] = []
            while bytes.count < Self.pieceBytes, let message = arrived.popFirst() {
                let answer: SnapshotResponse = try decode(Array(message.readableBytesView))
                bytes.append(contentsOf: answer.blob)
                unknown.append(contentsOf: answer.unknownFields.data)
                left = answer.remainingBytes
            }
            return .success(Piece(bytes: bytes, left: left, unknownFields: unknown))
        } catch {
            return .failure(SnapshotStream.failure(error, endpoint))
        }
    }

    static func failure(_ status: GRPCStatus, _ endpoint: String) -> EtcdClientError {
        EtcdClientError(endpoint: endpoint, operation: operation, status: status)
    }
}
