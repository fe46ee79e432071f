package import EtcdProto
package import NIOCore

extension EtcdClient {
    /// Version, size, leader, term, index and errors, as the member sees them.
    package func status(
        timeout: TimeAmount = EtcdClient.defaultTimeout
    ) async throws(EtcdClientError) -> StatusResponse {
        try await call("Maintenance/Status", StatusRequest(), timeout: timeout)
    }

    /// Transfers leadership to `target`. This member must be the leader.
    package func moveLeader(
        to target: MemberID,
        timeout: TimeAmount = EtcdClient.defaultTimeout
    ) async throws(EtcdClientError) -> MoveLeaderResponse {
        var request = MoveLeaderRequest()
        request.targetID = target.rawValue
        return try await call("Maintenance/MoveLeader", request, timeout: timeout)
    }

    /// A hash of the key-value store up to `revision`; zero means the latest.
    package func hashKV(
        revision: Int64 = 0,
        timeout: TimeAmount = EtcdClient.defaultTimeout
    ) async throws(EtcdClientError) -> HashKVResponse {
        var request = HashKVRequest()
        request.revision = revision
        return try await call("Maintenance/HashKV", request, timeout: timeout)
    }

    /// What the member's clients have done recently. Upstream etcd responds with Unimplemented.
    package func top(
        timeout: TimeAmount = EtcdClient.defaultTimeout
    ) async throws(EtcdClientError) -> TopResponse {
        try await call("Clients/Top", in: "etcdmember", TopRequest(), timeout: timeout)
    }

    /// The certificates of the member's clients. Upstream etcd responds with Unimplemented.
    package func certificates(
        _ request: CertificatesRequest,
        timeout: TimeAmount = EtcdClient.defaultTimeout
    ) async throws(EtcdClientError) -> CertificatesResponse {
        try await call("Clients/Certificates", in: "etcdmember", request, timeout: timeout)
    }

    /// Lists, activates or disarms alarms.
    package func alarm(
        _ request: AlarmRequest,
        timeout: TimeAmount = EtcdClient.defaultTimeout
    ) async throws(EtcdClientError) -> AlarmResponse {
        try await call("Maintenance/Alarm", request, timeout: timeout)
    }

    /// Defragments the member's backend. The member serves no other requests meanwhile.
    package func defragment(
        timeout: TimeAmount
    ) async throws(EtcdClientError) -> DefragmentResponse {
        try await call("Maintenance/Defragment", DefragmentRequest(), timeout: timeout)
    }
}
