import FoundationEssentials
import HTTPClient
package import KubernetesAPI
import Synchronization

/// The API server over HTTP.
///
/// It bounds its requests in flight, and holds back those for a resource for as long as a
/// `Retry-After` asks. Leases are exempt from both and have their own connection, so that no
/// backlog can delay a renewal.
package final class KubernetesClient: APIServer {
    package struct Configuration: Sendable {
        /// The scheme, host and port.
        package var url: String
        package var tokenFile: String
        /// A file of CA certificates; nil: the system's.
        package var trustedCertificates: String?
        /// How long a token is used before its file is read again.
        package var tokenLifetime = Duration.seconds(60)
        package var requestTimeout = Duration.seconds(10)
        /// The first delay before a read or a watch is retried; it doubles each time.
        package var retryDelay = Duration.milliseconds(200)
        /// Not counting watches and Leases. Each request in flight has a connection and a thread.
        package var maxInFlight = 16
        /// How long a request waits for `Retry-After`, and for its turn, before it fails unsent.
        package var maxWait = Duration.seconds(10)
        /// A monotonic clock. Tests replace it and `sleep`.
        package var now: @Sendable () -> ContinuousClock.Instant = { .now }
        /// Returns early if the task is canceled.
        package var sleep: @Sendable (Duration) async -> Void = { try? await Task.sleep(for: $0) }

        package init(url: String, tokenFile: String) {
            self.url = url
            self.tokenFile = tokenFile
        }

        /// The configuration for a Pod's service account.
        package static func inCluster(
            environment: [String: String]
        ) throws(APIError) -> Configuration {
            guard let host = environment["KUBERNETES_SERVICE_HOST"], !host.isEmpty,
                let port = environment["KUBERNETES_SERVICE_PORT"], !port.isEmpty
            else {
                let problem = "KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set"
                throw APIError(status: 0, message: "\(problem); run this command in a Pod")
            }
            let directory = "/var/run/secrets/kubernetes.io/serviceaccount"
            let url = host.contains(":") ? "https://[\(host)]:\(port)" : "https://\(host):\(port)"
            var configuration = Configuration(url: url, tokenFile: "\(directory)/token")
            configuration.trustedCertificates = "\(directory)/ca.crt"
            return configuration
        }
    }

    private struct Token: Sendable {
        let text: String
        let expiry: ContinuousClock.Instant
    }

    private static let maxRetries = 3
    /// A wrong header from a proxy must not stop the operator for hours.
    private static let maxRetryAfterSeconds = 60

    let configuration: Configuration
    private let pool: HTTPPool
    private let leasePool: HTTPPool
    private let watchPool: HTTPPool
    private let limit: RequestLimit
    /// By resource, because a limit on Events or a CRD that is not ready must not stop healing.
    private let pausedUntil = Mutex<[APIResource: ContinuousClock.Instant]>([:])
    private let cachedToken = Mutex<Token?>(nil)

    package init(_ configuration: Configuration) {
        var http = HTTPConnection.Configuration()
        http.trustedCertificates = configuration.trustedCertificates
        http.usesProxy = false
        self.configuration = configuration
        pool = HTTPPool(http, maxIdle: configuration.maxInFlight)
        leasePool = HTTPPool(http, maxIdle: 1)
        watchPool = HTTPPool(http, maxIdle: 4)
        limit = RequestLimit(configuration.maxInFlight)
    }

    package func send(_ request: APIRequest) async throws(APIError) -> Object {
        try await send(request, refusal: { nil })
    }

    /// Retries only reads: the caller of a failed write must read the object again to decide.
    ///
    /// - Parameter refusal: Called after all waiting. It returns why the request must not be sent.
    package func send(
        _ request: APIRequest,
        refusal: @Sendable () -> String?
    ) async throws(APIError) -> Object {
        var retries = 0
        var delay = configuration.retryDelay
        while true {
            do {
                return try await sendOnce(request, refusal: refusal)
            } catch {
                let isTransient = error.status == 429 || error.status >= 500
                if request.isWrite || !isTransient || retries == Self.maxRetries {
                    throw error.naming(request.description)
                }
            }
            // After a cancellation the next attempt fails at once.
            await configuration.sleep(delay)
            delay *= 2
            retries += 1
        }
    }

    /// Reports the changes to a list after `version`, until the server ends the watch.
    func watch(
        _ list: APIRequest,
        after version: String,
        onEvent: @escaping WatchDecoder.Handler
    ) async throws(APIError) {
        // The spread keeps watches that started together from reconnecting together.
        let seconds = Int.random(in: 240...360)
        var request = list
        request.query["watch"] = "true"
        request.query["allowWatchBookmarks"] = "true"
        request.query["resourceVersion"] = version
        request.query["timeoutSeconds"] = "\(seconds)"
        let decoder = WatchDecoder(onEvent)
        var failure: APIError?
        do {
            try await awaitRetryAfter(for: list.resource)
            _ = try await exchange(
                request,
                through: watchPool,
                timeout: .seconds(seconds + 15),
                receive: { decoder.receive($0) }
            )
        } catch {
            failure = error
        }
        if let cause = decoder.failure ?? failure {
            throw cause.naming("watch \(list.resource.plural)")
        }
    }

    private func sendOnce(
        _ request: APIRequest,
        refusal: @Sendable () -> String?
    ) async throws(APIError) -> Object {
        // An empty name would address the whole collection, also in a delete.
        if request.name.isEmpty, request.verb != .list, request.verb != .create {
            throw APIError(status: 0, message: "the object has no name")
        }
        let isLease = request.resource == .leases
        if !isLease { try await awaitTurn(for: request.resource) }
        defer { if !isLease { limit.release() } }
        if let why = refusal() { throw APIError(status: 0, message: why) }
        let body = try await exchange(
            request,
            through: isLease ? leasePool : pool,
            timeout: configuration.requestTimeout,
            receive: nil
        )
        guard let object = try? Object(json: body) else {
            throw APIError(status: 0, message: "the response is not JSON")
        }
        return object
    }

    /// Returns with a slot of `limit`.
    private func awaitTurn(for resource: APIResource) async throws(APIError) {
        let deadline = configuration.now() + configuration.maxWait
        while true {
            try await awaitRetryAfter(for: resource, deadline: deadline)
            guard await limit.acquire(timeout: deadline - configuration.now()) else {
                let busy = "the API server has not responded to earlier requests"
                throw APIError(status: 0, message: Task.isCancelled ? "canceled" : busy)
            }
            // An earlier request may have received a `Retry-After` meanwhile.
            if pause(for: resource) == nil { return }
            limit.release()
        }
    }

    private func awaitRetryAfter(
        for resource: APIResource,
        deadline: ContinuousClock.Instant? = nil
    ) async throws(APIError) {
        while let end = pause(for: resource) {
            if Task.isCancelled { throw APIError(status: 0, message: "canceled") }
            if let deadline, end > deadline {
                let message = "the API server is overloaded, and has asked to retry later"
                throw APIError(status: 0, message: message)
            }
            await configuration.sleep(end - configuration.now())
        }
    }

    /// The end of the current pause, if there is one.
    private func pause(for resource: APIResource) -> ContinuousClock.Instant? {
        guard let end = pausedUntil.withLock({ $0[resource] }) else { return nil }
        return end > configuration.now() ? end : nil
    }

    /// The API server always sends seconds, never a date.
    private func noteRetryAfter(in response: HTTPResponse, for resource: APIResource) {
        guard response.status == 429 || response.status >= 500,
            let seconds = response.headers["retry-after"].flatMap({ Int($0) }), seconds > 0
        else { return }
        let end = configuration.now() + .seconds(min(seconds, Self.maxRetryAfterSeconds))
        pausedUntil.withLock { $0[resource] = max($0[resource] ?? end, end) }
    }

    private func exchange(
        _ request: APIRequest,
        through pool: HTTPPool,
        timeout: Duration,
        receive: HTTPPool.Receiver?
    ) async throws(APIError) -> [UInt8] {
        var http = httpRequest(request, token: try token())
        http.timeout = timeout
        let response: HTTPResponse
        do {
            response = try await pool.send(http, receive: receive)
        } catch {
            throw APIError(status: 0, message: error.description)
        }
        if response.isSuccess { return response.body }
        noteRetryAfter(in: response, for: request.resource)
        if response.status == 401 { cachedToken.withLock { $0 = nil } }
        let status: Object = (try? Object(json: response.body)) ?? .null
        let text = String(decoding: response.body.prefix(200), as: UTF8.self)
        throw APIError(
            status: response.status,
            reason: status["reason"].stringValue ?? "",
            message: status["message"].stringValue ?? text
        )
    }

    private func httpRequest(_ request: APIRequest, token: String) -> HTTPRequest {
        var request = request
        var contentType = "application/json"
        let method: HTTPRequest.Method
        switch request.verb {
        case .get, .list: method = .get
        case .create: method = .post
        case .update: method = .put
        case .delete: method = .delete
        case .mergePatch:
            method = .patch
            contentType = "application/merge-patch+json"
        case .apply:
            method = .patch
            contentType = "application/apply-patch+yaml"
            request.query["force"] = "true"
            request.query["fieldManager"] = "etcd-operator"
        }
        var http = HTTPRequest(method, configuration.url + request.target)
        http.headers.append((name: "Authorization", value: "Bearer \(token)"))
        http.headers.append((name: "Accept", value: "application/json"))
        if request.isWrite {
            http.headers.append((name: "Content-Type", value: contentType))
            http.body = HTTPBody(Array(request.body.json.utf8))
        }
        return http
    }

    private func token() throws(APIError) -> String {
        let now = configuration.now()
        let cached: Token? = cachedToken.withLock { $0 }
        if let cached, now < cached.expiry { return cached.text }
        let path = configuration.tokenFile
        let data: Data
        do {
            // The kubelet keeps the file in memory, so this does not wait for a disk.
            data = try Data(contentsOf: URL(filePath: path))
        } catch {
            let advice = "check automountServiceAccountToken"
            throw APIError(status: 0, message: "cannot read \(path): \(error); \(advice)")
        }
        let text = String(String(decoding: data, as: UTF8.self).prefix { !$0.isWhitespace })
        let token = Token(text: text, expiry: now + configuration.tokenLifetime)
        cachedToken.withLock { $0 = token }
        return text
    }
}
