import EtcdProto
import GRPC
package import NIOCore
import SwiftProtobuf

extension EtcdClient {
    /// Sends a request, and retries once with a new token if the member requires a login. The retry
    /// is safe because the rejected request had no effect.
    func sendAuthenticated(
        _ path: String,
        _ request: [UInt8],
        by due: NIODeadline
    ) async throws(GRPCStatus) -> [UInt8] {
        let (held, holder) = (token, tokenUser)
        let refusal: GRPCStatus
        do {
            return try await send(path, request, as: held, by: due)
        } catch {
            refusal = error
        }
        guard refusal.indicatesLoginRequired || refusal.deniesUser, let user = try currentUser()
        else { throw refusal }
        // The same user would be denied again.
        if !refusal.indicatesLoginRequired, held != nil, user == holder { throw refusal }
        // A concurrent request may already have renewed the token.
        if token == held {
            do throws(GRPCStatus) {
                try await awaitLogin(as: user, until: due)
            } catch {
                throw GRPCStatus(error.code, EtcdClientError.loginPrefix + error.message)
            }
        }
        do {
            return try await send(path, request, as: token, by: due)
        } catch {
            guard error.indicatesLoginRequired else { throw error }
            // Some etcd versions do this after receiving a snapshot (etcd-io/etcd#13134).
            throw GRPCStatus(.unavailable, "\(EtcdClientError.uselessToken) (\(error.message))")
        }
    }

    /// The login continues after `due`, and later requests share it. If each began its own, a slow
    /// member would hash passwords for ever without issuing a token in time.
    private func awaitLogin(as user: EtcdUser, until due: NIODeadline) async throws(GRPCStatus) {
        let shared = login ?? Task { await renewToken(of: user) }
        login = shared
        let (outcomes, report) = AsyncStream.makeStream(of: GRPCStatus?.self)
        Task { report.yield(await shared.value) }
        let timer = Task {
            // It is canceled only after the outcome has been taken.
            try? await Task.sleep(for: .nanoseconds(max(0, (due - .now()).nanoseconds)))
            report.yield(EtcdClient.late)
        }
        defer { timer.cancel() }
        for await failure in outcomes {
            if let failure { throw failure }
            return
        }
        throw GRPCStatus(.cancelled, "context canceled")
    }

    private func renewToken(of user: EtcdUser) async -> GRPCStatus? {
        defer { login = nil }
        do throws(GRPCStatus) {
            token = try await token(of: user, by: .now() + EtcdClient.passwordTimeout)
            tokenUser = user
            return nil
        } catch {
            return error
        }
    }

    /// Gets this client's token from a voter of the same cluster, because a learner issues none.
    ///
    /// A member learns a token by applying the log entry that issued it. Snapshots hold no tokens,
    /// so a learner may not know one that was issued before it began to serve.
    package func logIn(through voter: EtcdClient, timeout: TimeAmount) async throws(EtcdClientError)
    {
        let due = NIODeadline.now() + timeout
        do throws(GRPCStatus) {
            guard let user = try currentUser() else { return }
            token = try await voter.token(of: user, by: due)
            tokenUser = user
        } catch {
            let operation = "Auth/Authenticate"
            throw EtcdClientError(endpoint: voter.endpoint, operation: operation, status: error)
        }
    }

    package var hasAuthToken: Bool { token != nil }

    /// Whether the member issues a token for exactly this name and password.
    package func accepts(_ user: EtcdUser, timeout: TimeAmount) async -> Bool {
        (try? await token(of: user, by: .now() + timeout)) != nil
    }

    /// Logs in and returns the auth metadata for a new stream. This is done in advance because a
    /// stream reports a rejected token only when it ends.
    func streamAuthMetadata() async throws(GRPCStatus) -> Metadata {
        guard let user = try currentUser() else { return [:] }
        token = try await token(of: user, by: .now() + EtcdClient.passwordTimeout)
        tokenUser = user
        return EtcdClient.metadata(token)
    }

    /// Requests an auth token. Returns nil if authentication is disabled.
    private func token(
        of user: EtcdUser,
        by due: NIODeadline
    ) async throws(GRPCStatus) -> String? {
        var request = AuthenticateRequest()
        request.name = user.name
        request.password = user.password
        let path = "/etcdserverpb.Auth/Authenticate"
        do throws(GRPCStatus) {
            let answer = try await send(path, try encode(request), as: nil, by: due)
            let response: AuthenticateResponse = try decode(answer)
            return response.token
        } catch {
            if error.message.contains("authentication is not enabled") { return nil }
            if error.message.contains("authentication failed"), let line = user.untrimmedLine,
                let untrimmed = EtcdUser(parsing: line)
            {
                return try await self.token(of: untrimmed, by: due)
            }
            throw error
        }
    }

    private func currentUser() throws(GRPCStatus) -> EtcdUser? {
        do {
            return try user?()
        } catch {
            throw GRPCStatus(.unauthenticated, "\(error)")
        }
    }

    func send(
        _ path: String,
        _ request: [UInt8],
        as token: String?,
        requiringLeader: Bool = false,
        by due: NIODeadline
    ) async throws(GRPCStatus) -> [UInt8] {
        try checkAllowed(path, request)
        let connection = try await connected(by: due)
        let left = due - .now()
        guard left > .zero else { throw EtcdClient.late }
        var metadata = EtcdClient.metadata(token)
        if requiringLeader { metadata.add("hasleader", "true") }
        return try await connection.unary(path, request, metadata: metadata, timeout: left)
    }

    private static func metadata(_ token: String?) -> Metadata {
        token.map { ["token": $0] } ?? [:]
    }

    private static let late = GRPCStatus(.deadlineExceeded, "context deadline exceeded")
}

extension GRPCStatus {
    /// Whether the request's token was missing or is no longer valid. A member drops all tokens on
    /// restart, and any that is unused for five minutes. These messages are part of etcd's API.
    var indicatesLoginRequired: Bool {
        let texts = [
            "user name is empty", "invalid auth token", "revision of auth store is old",
            // etcd 3.4's wording.
            "revision in header is old",
        ]
        return texts.contains(where: message.contains)
    }

    /// Whether the request's user is unknown or lacks a permission.
    ///
    /// Without a token, etcd takes the common name of the client's certificate as the user, and
    /// refuses that user instead of asking for a name.
    var deniesUser: Bool {
        let texts = ["permission denied", "user name not found", "auth: user not found"]
        return texts.contains(where: message.contains)
    }
}
