import ClusterAPI
import HTTPClient
import Libc

protocol ServiceFailure {
    init(_ response: HTTPResponse)

    /// The same request may succeed later.
    var isTransient: Bool { get }
    var mayNeedNewCredentials: Bool { get }

    /// - Parameter name: The requested object; nil for a request to the bucket or container.
    func error(in place: String, object name: String?) -> StoreError
}

/// Sends the requests of one store, and retries them after transient failures.
final class StoreConnection<Failure: ServiceFailure> {
    private static var maxParallelRequests: Int { 4 }

    let maxAttempts = 6
    let place: String
    private let connection: HTTPConnection
    private let pool: HTTPPool
    private let settings: HTTPConnection.Configuration
    /// The reads ahead own this, so that its connections close with the last of them.
    private weak var multi: HTTPMulti?
    /// How long the last download took.
    private var latency = Duration.zero
    private var readsAhead = true
    /// How often a read ahead has failed. A pause or new credentials followed each time.
    private var setbacks = 0
    private let untrustedRemedy: String
    /// What to do if the certificate lacks the host's name, where the store knows best.
    var wrongNameRemedy: String?
    private let expireCredentials: () -> Bool
    private let pause: (Duration) -> Void

    /// - Parameters:
    ///   - untrustedRemedy: What to do if the server's certificate is not trusted.
    ///   - expireCredentials: Returns false if looking them up again cannot give other ones.
    ///   - pause: Blocks for the given time before a retry.
    init(
        place: String,
        caFile: String?,
        untrustedRemedy: String,
        expireCredentials: @escaping () -> Bool,
        pause: @escaping (Duration) -> Void
    ) {
        self.place = place
        self.untrustedRemedy = untrustedRemedy
        self.expireCredentials = expireCredentials
        self.pause = pause
        var settings = HTTPConnection.Configuration()
        settings.trustedCertificates = caFile
        self.settings = settings
        connection = HTTPConnection(settings)
        pool = HTTPPool(settings, maxIdle: Self.maxParallelRequests)
    }

    func failure(_ response: HTTPResponse, _ name: String?) -> StoreError {
        let body = String(decoding: response.body, as: UTF8.self)
        if response.status == 400, let cause = ConnectionFailure(badRequest: body) {
            let what = "\(place): the server refuses plain HTTP"
            return StoreError(.misconfigured, what, remedy: cause.advice ?? "")
        }
        var error = Failure(response).error(in: place, object: name)
        if error.kind == .full {
            error.storeTime = response.headers["date"].flatMap { Timestamp(httpDate: $0) }
        }
        return error
    }

    // MARK: - Sending

    /// Sends a request, retries transient failures, and returns the last response.
    ///
    /// - Parameters:
    ///   - started: The first attempt, if it is already in progress.
    ///   - build: Called for each attempt, because signatures and credentials expire.
    func response(
        after started: PendingResponse? = nil,
        to build: () throws(StoreError) -> HTTPRequest
    ) throws(StoreError) -> HTTPResponse {
        var attempt = 0
        while true {
            attempt += 1
            let isLast = attempt >= maxAttempts
            do throws(StoreError) {
                let pending = attempt == 1 ? started : nil
                let request = if let pending { pending.request } else { try build() }
                let response = try perform(request, pending)
                // Completing an S3 upload can fail after the status 200 has been sent.
                if response.isSuccess, request.method != .post { return response }
                let failure = Failure(response)
                if attempt == 1, failure.mayNeedNewCredentials, expireCredentials() { continue }
                guard failure.isTransient, !isLast else { return response }
                backOff(after: attempt, response)
            } catch {
                guard error.kind == .unavailable, !isLast else { throw error }
                backOff(after: attempt)
            }
        }
    }

    /// Sends a request for each item, a few at a time. Only first attempts use other threads: the
    /// closures and all retries run on the caller's, so a throttled store also gets fewer requests.
    ///
    /// - Parameters:
    ///   - next: Returns the next item, or nil at the end.
    ///   - finish: Receives the last response for each item, in the order of the items.
    func sendAll<Item>(
        next: () throws(StoreError) -> Item?,
        build: (Item) throws(StoreError) -> HTTPRequest,
        finish: (Item, HTTPResponse) throws(StoreError) -> Void
    ) throws(StoreError) {
        var running: [(item: Item, started: PendingResponse?)] = []
        defer { for request in running { request.started?.cancel() } }
        while true {
            while running.count < Self.maxParallelRequests, let item = try next() {
                // If building fails, `response` tries again and reports the error.
                guard let request = try? build(item) else {
                    running.append((item, nil))
                    break
                }
                running.append((item, pool.start(request)))
            }
            guard !running.isEmpty else { return }
            let (item, started) = running.removeFirst()
            let last = try response(after: started) { () throws(StoreError) in try build(item) }
            try finish(item, last)
        }
    }

    /// Waits as long as the response asks, within limits, or else twice as long each time.
    func backOff(after attempt: Int, _ response: HTTPResponse? = nil) {
        if let seconds = response?.headers["retry-after"].flatMap({ Int($0) }) {
            pause(.seconds(min(max(seconds, 1), 30)))
        } else {
            pause(.milliseconds(250 << attempt))
        }
    }

    private func perform(
        _ request: HTTPRequest,
        _ pending: PendingResponse?
    ) throws(StoreError) -> HTTPResponse {
        do throws(HTTPError) {
            if let pending { return try pending.wait() }
            return try connection.send(request)
        } catch {
            throw storeError(error)
        }
    }

    private func storeError(_ error: HTTPError) -> StoreError {
        let kind: StoreError.Kind =
            switch error.kind {
            case .untrusted: .misconfigured
            case .unreachable where error.connection == .wrongScheme: .misconfigured
            case .unreachable, .timeout: .unavailable
            case .stopped, .canceled, .tooLarge, .other: .other
            }
        return StoreError(kind, error.description, remedy: remedy(for: error))
    }

    private func remedy(for error: HTTPError) -> String {
        if error.connection == .wrongName, let wrongNameRemedy { return wrongNameRemedy }
        if error.connection == .timedOut { return thisRuntime.admitConnections }
        return error.connection?.advice ?? (error.kind == .untrusted ? untrustedRemedy : "")
    }

    // MARK: - Downloading

    /// Streams an object until `receive` returns false, and resumes if the connection breaks.
    ///
    /// - Parameter build: Returns the object's GET request with the given additional headers.
    func download(
        _ name: String,
        to receive: ([UInt8]) -> Bool,
        build: (Fields) throws(StoreError) -> HTTPRequest
    ) throws(StoreError) {
        let start = ContinuousClock.now
        try download(name, from: 0, after: nil, to: receive, build: build)
        latency = .now - start
    }

    /// - Parameter first: How a first attempt that was made elsewhere has failed.
    private func download(
        _ name: String,
        from offset: Int64,
        after first: Result<HTTPResponse, StoreError>?,
        to receive: ([UInt8]) -> Bool,
        build: (Fields) throws(StoreError) -> HTTPRequest
    ) throws(StoreError) {
        var (position, attempt, first) = (offset, 0, first)
        while true {
            attempt += 1
            let start = position
            let problem: StoreError
            var refusal: HTTPResponse?
            do throws(StoreError) {
                if let result = first.take() {
                    refusal = try result.get()
                } else {
                    let request = try build(start > 0 ? [("Range", "bytes=\(start)-")] : [])
                    refusal = try downloadOnce(request, from: &position, receive)
                }
                guard let refusal else { return }
                let failure = Failure(refusal)
                if attempt == 1, failure.mayNeedNewCredentials, expireCredentials() { continue }
                problem = self.failure(refusal, name)
            } catch {
                problem = error
            }
            if position > start { attempt = 1 }
            guard problem.kind == .unavailable, attempt < maxAttempts else { throw problem }
            backOff(after: attempt, refusal)
        }
    }

    /// Returns the error response, or nil if the download is complete or `receive` stopped it.
    private func downloadOnce(
        _ request: HTTPRequest,
        from position: inout Int64,
        _ receive: ([UInt8]) -> Bool
    ) throws(StoreError) -> HTTPResponse? {
        let start = position
        // The bytes to skip if the server ignores the range. Nil until the first piece arrives.
        var surplus: Int64?
        do throws(HTTPError) {
            let response = try connection.send(request) { piece, status in
                let left = surplus ?? (status == 206 ? 0 : start)
                let skipped = min(left, Int64(piece.count))
                surplus = left - skipped
                let rest = skipped > 0 ? Array(piece.dropFirst(Int(skipped))) : piece
                position += Int64(rest.count)
                return rest.isEmpty || receive(rest)
            }
            // 416 on a resumed download: every byte had arrived before the connection broke.
            if response.isSuccess || (response.status == 416 && start > 0) { return nil }
            return response
        } catch {
            if error.kind == .stopped { return nil }
            throw storeError(error)
        }
    }

    // MARK: - Reading ahead

    /// Begins a `download`.
    ///
    /// - Parameter explain: Replaces the download's error.
    func startDownload(
        _ name: String,
        limit: Int,
        explain: @escaping (StoreError) -> StoreError = { $0 },
        build: @escaping (Fields) throws(StoreError) -> HTTPRequest
    ) -> (any StartedRead)? {
        guard readsAhead else { return nil }
        let multi = self.multi ?? HTTPMulti(settings, maxIdle: ReadAheadStore.maxRequests)
        self.multi = multi
        guard let request = try? build([]), let started = try? multi.start(request, limit: limit)
        else {
            // `download` reports the error. Looking up credentials may take long to fail.
            readsAhead = false
            return nil
        }
        return StartedDownload(
            connection: self,
            name: name,
            started: started,
            setbacks: setbacks,
            explain: explain,
            build: build
        )
    }

    private struct StartedDownload: StartedRead {
        let connection: StoreConnection
        let name: String
        let started: HTTPMulti.Download
        /// The connection's count when this began.
        let setbacks: Int
        let explain: (StoreError) -> StoreError
        let build: (Fields) throws(StoreError) -> HTTPRequest

        func finish(_ receive: ([UInt8]) -> Bool) throws(StoreError) -> Bool {
            // A proxy queues connections over its limit, behind idle ones that are also ours.
            let (body, result) = started.wait(patience: .seconds(1) + connection.latency * 8)
            if !body.isEmpty, !receive(body) { return false }
            if case .success(let response) = result, response.isSuccess { return false }
            let failure = connection.countedFailure(result)
            // The requests of one window fail together, and one pause serves them all.
            let isNew = failure != nil && setbacks == connection.setbacks
            if isNew { connection.setbacks += 1 }
            // The other connections may be dead too, or leave the server no room for the retry.
            if case .failure? = failure { connection.multi?.disconnect() }
            do throws(StoreError) {
                try connection.download(
                    name,
                    from: Int64(body.count),
                    after: isNew ? failure : nil,
                    to: receive,
                    build: build
                )
            } catch {
                throw explain(error)
            }
            return switch result {
            case .success(let response): Failure(response).isTransient
            case .failure(let error): error.kind != .stopped
            }
        }
    }

    /// The failure of a read ahead, unless a plain request would not have had it.
    private func countedFailure(_ result: Result<HTTPResponse, HTTPError>)
        -> Result<HTTPResponse, StoreError>?
    {
        guard case .failure(let error) = result else { return result.mapError(storeError) }
        // Reads ahead trust the system's bundle, but not its directory of certificates.
        if error.kind == .untrusted { readsAhead = false }
        return [.timeout, .unreachable].contains(error.kind) ? .failure(storeError(error)) : nil
    }
}
