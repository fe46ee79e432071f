package import EtcdProto
package import NIOCore

extension EtcdClient {
    /// Grants a lease of `ttl` seconds. If `id` is 0, the cluster chooses the ID.
    package func leaseGrant(
        id: Int64 = 0,
        ttl: Int64,
        timeout: TimeAmount = EtcdClient.defaultTimeout
    ) async throws(EtcdClientError) -> LeaseGrantResponse {
        var request = LeaseGrantRequest()
        request.id = id
        request.ttl = ttl
        return try await call("Lease/LeaseGrant", request, timeout: timeout)
    }

    package func leaseRevoke(
        _ id: Int64,
        timeout: TimeAmount = EtcdClient.defaultTimeout
    ) async throws(EtcdClientError) -> LeaseRevokeResponse {
        var request = LeaseRevokeRequest()
        request.id = id
        return try await call("Lease/LeaseRevoke", request, timeout: timeout)
    }

    /// The TTL in the response is -1 if the lease does not exist.
    package func leaseTimeToLive(
        _ id: Int64,
        keys: Bool = false,
        timeout: TimeAmount = EtcdClient.defaultTimeout
    ) async throws(EtcdClientError) -> LeaseTimeToLiveResponse {
        var request = LeaseTimeToLiveRequest()
        request.id = id
        request.keys = keys
        return try await call("Lease/LeaseTimeToLive", request, timeout: timeout)
    }

    package func leaseLeases(
        timeout: TimeAmount = EtcdClient.defaultTimeout
    ) async throws(EtcdClientError) -> LeaseLeasesResponse {
        try await call("Lease/LeaseLeases", LeaseLeasesRequest(), timeout: timeout)
    }
}
