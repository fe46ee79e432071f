package import Adapters
package import Controller
package import EtcdClient
package import EtcdProto
import FoundationEssentials
import NIOCore
package import ProcessesAndFiles
import Storage

/// A cluster's members, as backup jobs reach them.
package protocol JobMembers: Members {
    /// Like `look`, but waits for a member that is slow to accept a login.
    func lookPatiently(at urls: [String]) async -> [MemberProbeResult]

    /// The users that the operator has made a role for.
    func managedUsers(at url: String) async throws(MemberError) -> [String]
    /// Opens a separate connection, so that a long stream delays no probe. It only reads.
    func connect(to url: String) -> any JobClient
    /// Opens a connection that may write, even to an external etcd, for a user's prefix restore.
    func connectForRestore(to url: String) -> any JobClient
}

/// A part of a member's snapshot.
package struct SnapshotPiece: Sendable {
    let bytes: [UInt8]
    /// The number of bytes still to come.
    let left: Int64
    /// Set in every piece of a described snapshot, which lacks etcd's SHA-256 at its end.
    let facts: SnapshotFacts?

    package init(bytes: [UInt8], left: Int64, facts: SnapshotFacts? = nil) {
        self.bytes = bytes
        self.left = left
        self.facts = facts
    }
}

/// The requests of backup jobs to one member.
package protocol JobClient: Sendable {
    /// Passes on each piece, until `receive` returns false. Throws at the end of a described
    /// snapshot unless it is a valid database with the rows that its facts were computed from.
    func readSnapshot(
        _ content: SnapshotContent,
        _ receive: (SnapshotPiece) async -> Bool
    ) async throws(MemberError)

    /// Watches all keys, until `receive` returns false or the member closes the watch.
    func watch(
        from revision: Int64,
        inFragments: Bool,
        _ receive: ([WatchResponse]) async -> Bool
    ) async throws(MemberError)

    func range(_ request: RangeRequest) async throws(MemberError) -> RangeResponse

    /// Fails with `.refused` if the request is larger than the member accepts.
    func txn(_ request: TxnRequest) async throws(MemberError) -> TxnResponse

    func timeToLive(of lease: Int64) async throws(MemberError) -> LeaseTimeToLiveResponse

    func leases() async throws(MemberError) -> [Int64]

    /// The keys attached to a lease; empty if it has expired.
    func keys(of lease: Int64) async throws(MemberError) -> [[UInt8]]

    /// Succeeds if the lease has already expired.
    func revoke(_ lease: Int64) async throws(MemberError)

    /// The auth revision; 0 before etcd 3.5, and nil if the member does not respond.
    func authRevision() async -> UInt64?

    func close() async
}

extension JobClient {
    /// Makes a linearizable read that returns no keys.
    func readHeader() async throws(MemberError) -> ResponseHeader {
        var request = RangeRequest()
        request.key = Data([0])
        request.countOnly = true
        return try await range(request).header
    }
}

extension EtcdMembers: JobMembers {
    package func managedUsers(at url: String) async throws(MemberError) -> [String] {
        try await EtcdAuth(self).managedUsers(at: url)
    }

    package func connect(to url: String) -> any JobClient {
        let client = streamer(of: url)
        client.restrictToReads()
        return Connection(client: client)
    }

    package func connectForRestore(to url: String) -> any JobClient {
        Connection(client: writer(of: url))
    }
}

private struct Connection: JobClient {
    let client: EtcdClient

    func readSnapshot(
        _ content: SnapshotContent,
        _ receive: (SnapshotPiece) async -> Bool
    ) async throws(MemberError) {
        var description: SnapshotDescription?
        var check = BoltStreamCheck(named: "stream")
        do {
            var stream = try await client.snapshot(timeout: .hours(6), content: content).get()
            while let piece = try await stream.next().get() {
                description = description ?? SnapshotDescription(field: piece.unknownFields)
                if description != nil { try check.add(piece.bytes) }
                let facts = description.map(SnapshotFacts.init)
                let left = Int64(clamping: piece.left)
                guard await receive(SnapshotPiece(bytes: piece.bytes, left: left, facts: facts))
                else { return }
            }
            guard let description, try check.finish() != description.rows else { return }
        } catch {
            throw MemberError(.unclear, "\(error)")
        }
        throw MemberError(.unclear, "the snapshot stream does not match its checksum")
    }

    func watch(
        from revision: Int64,
        inFragments: Bool,
        _ receive: ([WatchResponse]) async -> Bool
    ) async throws(MemberError) {
        var cursor = WatchCursor(from: revision, keepsFragments: inFragments)
        while true {
            do throws(EtcdClientError) {
                var stream = try await client.watchEverything(
                    from: cursor.revision,
                    inFragments: cursor.needsFragments
                ).get()
                while true {
                    guard let responses = try await stream.next().get(), await receive(responses)
                    else { return }
                    if cursor.advance(past: responses) { break }
                }
            } catch {
                if cursor.recover(from: error.status) { continue }
                throw MemberError(.unclear, error.description)
            }
        }
    }

    func range(_ request: RangeRequest) async throws(MemberError) -> RangeResponse {
        do throws(EtcdClientError) {
            return try await client.range(request)
        } catch {
            throw MemberError(.unclear, error.description)
        }
    }

    func txn(_ request: TxnRequest) async throws(MemberError) -> TxnResponse {
        do throws(EtcdClientError) {
            return try await client.txn(request)
        } catch {
            let text = "\(error.status)"
            let limits = ["request is too large", "too many operations", "message larger than max"]
            let isTooLarge = limits.contains { text.contains($0) }
            throw MemberError(isTooLarge ? .refused : .unclear, error.description)
        }
    }

    func timeToLive(of lease: Int64) async throws(MemberError) -> LeaseTimeToLiveResponse {
        do throws(EtcdClientError) {
            return try await client.leaseTimeToLive(lease)
        } catch {
            throw MemberError(.unclear, error.description)
        }
    }

    func leases() async throws(MemberError) -> [Int64] {
        do throws(EtcdClientError) {
            return try await client.leaseLeases().leases.map(\.id)
        } catch {
            throw MemberError(.unclear, error.description)
        }
    }

    func keys(of lease: Int64) async throws(MemberError) -> [[UInt8]] {
        do throws(EtcdClientError) {
            return try await client.leaseTimeToLive(lease, keys: true).keys.map { Array($0) }
        } catch {
            throw MemberError(.unclear, error.description)
        }
    }

    func revoke(_ lease: Int64) async throws(MemberError) {
        do throws(EtcdClientError) {
            _ = try await client.leaseRevoke(lease)
        } catch {
            if error.description.contains("lease not found") { return }
            throw MemberError(.unclear, error.description)
        }
    }

    func authRevision() async -> UInt64? {
        // There may have been an election just now.
        for _ in 0..<2 {
            do throws(EtcdClientError) {
                let request = AuthStatusRequest()
                let response: AuthStatusResponse = try await client.call("Auth/AuthStatus", request)
                return response.authRevision
            } catch {
                if error.isUnimplementedMethod { return 0 }
            }
        }
        return nil
    }

    func close() async {
        // The connection to a hung member lingers, which must not delay the switch to another.
        let closed = Latch()
        Task { [client] in
            await client.close()
            closed.open()
        }
        _ = await closed.wait(atMost: .milliseconds(200))
    }
}

extension SnapshotFacts {
    fileprivate init(_ description: SnapshotDescription) {
        self.init(
            hash: description.hash,
            hashRevision: description.revision,
            compactRevision: description.compactRevision,
            keys: description.keys
        )
        leases = description.leases
    }
}
