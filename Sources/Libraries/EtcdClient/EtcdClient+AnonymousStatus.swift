import Essentials
package import EtcdProto
import GRPC
package import NIOCore
import SwiftProtobuf

/// What a voter with authentication enabled reports to a client that has no token.
package struct AnonymousStatus: Sendable {
    /// The cluster ID, member ID, revision and term.
    package let header: ResponseHeader
    /// A quorum confirmed a read, so the revision includes every write committed before the call.
    package let hasQuorum: Bool
}

extension EtcdClient {
    /// A substitute for `status`, which needs a token from etcd 3.5.28 on. Only a quorum can issue
    /// one, so a member without a leader cannot be queried that way.
    ///
    /// - Parameter timeout: For each of its two requests.
    package func anonymousStatus(
        timeout: TimeAmount
    ) async throws(EtcdClientError) -> AnonymousStatus {
        let hasQuorum = await confirmsRead(by: NIODeadline.now() + timeout)
        do throws(GRPCStatus) {
            // An empty transaction touches no key, so it needs neither a permission nor a quorum.
            let request = try encode(TxnRequest())
            let due = NIODeadline.now() + timeout
            let bytes = try await send("/etcdserverpb.KV/Txn", request, as: nil, by: due)
            let response: TxnResponse = try decode(bytes)
            return AnonymousStatus(header: response.header, hasQuorum: hasQuorum)
        } catch {
            throw EtcdClientError(endpoint: endpoint, operation: "KV/Txn", status: error)
        }
    }

    /// Reads without this client's token, and does not log in if the member asks for a user.
    package func anonymousRange(
        _ request: RangeRequest,
        timeout: TimeAmount
    ) async throws(EtcdClientError) -> RangeResponse {
        let due = NIODeadline.now() + timeout
        do throws(GRPCStatus) {
            let bytes = try encode(request)
            return try decode(await send("/etcdserverpb.KV/Range", bytes, as: nil, by: due))
        } catch {
            throw EtcdClientError(endpoint: endpoint, operation: "KV/Range", status: error)
        }
    }

    /// etcd rejects a linearizable read for its user, or for the CORRUPT alarm, only after a quorum
    /// has confirmed the read.
    private func confirmsRead(by due: NIODeadline) async -> Bool {
        var range = RangeRequest()
        range.key = Data("health".utf8)
        do throws(GRPCStatus) {
            let request = try encode(range)
            let path = "/etcdserverpb.KV/Range"
            _ = try await send(path, request, as: nil, requiringLeader: true, by: due)
            return true
        } catch {
            return error.indicatesLoginRequired || error.code == .permissionDenied
                || error.code == .dataLoss
        }
    }
}
