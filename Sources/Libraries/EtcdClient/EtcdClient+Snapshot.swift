import Essentials
import EtcdProto
import GRPC
package import NIOCore
import SwiftProtobuf
package import TLS

extension EtcdClient {
    /// A client that notices when the member stands still in the middle of a long answer.
    package static func forSnapshots(
        endpoint: String,
        group: any EventLoopGroup,
        user: EtcdUser.Source? = nil,
        tls: TLSSettings.Source? = nil
    ) -> EtcdClient {
        var configuration = GRPCClientConfiguration()
        // etcd takes offence at more than one ping in five seconds.
        configuration.keepaliveTime = .seconds(10)
        return EtcdClient(
            endpoint: endpoint,
            group: group,
            user: user,
            tls: tls,
            configuration: configuration
        )
    }

    /// Begins to copy the member's database, as it is at this moment.
    ///
    /// - Parameters:
    ///   - timeout: For all of it.
    ///   - usersOnly: `etcd-member` then leaves out all but users and roles.
    package func snapshot(
        timeout: TimeAmount,
        usersOnly: Bool = false
    ) async -> Result<SnapshotStream, EtcdClientError> {
        do throws(GRPCStatus) {
            let request = try encode(SnapshotRequest())
            var metadata = try await introduction()
            if usersOnly { metadata.add("snapshot-content", "users") }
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

/// A copy of a member's database on its way here: etcd's snapshot file, whose last 32 bytes are the
/// SHA-256 of the others.
package struct SnapshotStream {
    static let operation = "Maintenance/Snapshot"

    let endpoint: String
    var messages: ClientStream.Messages

    package struct Piece {
        package let bytes: [UInt8]
        /// How many follow it, as far as the member says.
        package let left: UInt64
    }

    /// All bytes that have arrived since the last call; nil at the end.
    package mutating func next() async -> Result<Piece?, EtcdClientError> {
        do throws(GRPCStatus) {
            guard let batch = try await messages.nextBatch() else { return .success(nil) }
            var bytes: [UInt8] = []
            bytes.reserveCapacity(batch.reduce(0) { $0 + $1.readableBytes })
            var left: UInt64 = 0
            for message in batch {
                let answer = try SnapshotResponse(decoding: message)
                bytes.append(contentsOf: answer.blob)
                left = answer.remainingBytes
            }
            return .success(Piece(bytes: bytes, left: left))
        } catch {
            return .failure(SnapshotStream.failure(error, endpoint))
        }
    }

    static func failure(_ status: GRPCStatus, _ endpoint: String) -> EtcdClientError {
        EtcdClientError(endpoint: endpoint, operation: operation, status: status)
    }
}

extension SnapshotResponse {
    fileprivate init(decoding message: ByteBuffer) throws(GRPCStatus) {
        do {
            try self.init(serializedBytes: Array(message.readableBytesView))
        } catch {
            throw GRPCStatus(.internalError, "cannot decode the response: \(error)")
        }
    }
}
