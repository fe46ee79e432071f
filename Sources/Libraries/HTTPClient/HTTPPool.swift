import Dispatch
import Synchronization

/// Sends requests without blocking the caller's thread.
///
/// Each request in progress has its own connection and thread, so a slow request delays no other.
/// Canceling the calling task aborts the request within about a second.
package final class HTTPPool: Sendable {
    /// Receives a chunk of a successful response's body. Returning false aborts the request with
    /// `.stopped`.
    package typealias Receiver = @Sendable (_ piece: [UInt8]) -> Bool

    private let configuration: HTTPConnection.Configuration
    private let maxIdle: Int
    private let idle = Mutex<[Worker]>([])

    /// Keeps at most `maxIdle` connections open between requests.
    package init(_ configuration: HTTPConnection.Configuration, maxIdle: Int = 2) {
        self.configuration = configuration
        self.maxIdle = maxIdle
    }

    /// Sends a request. With `receive`, the body is streamed to it on the request's thread.
    package func send(
        _ request: HTTPRequest,
        receive: Receiver? = nil
    ) async throws(HTTPError) -> HTTPResponse {
        if Task.isCancelled {
            let target = "\(request.method.rawValue) \(request.address)"
            throw HTTPError(kind: .canceled, description: "\(target): canceled")
        }
        let worker = takeWorker()
        let outcome: Outcome = await withTaskCancellationHandler {
            await withCheckedContinuation { (continuation: CheckedContinuation<Outcome, Never>) in
                worker.queue.async { continuation.resume(returning: worker.send(request, receive)) }
            }
        } onCancel: {
            worker.cancel()
        }
        return try finish(worker, outcome)
    }

    /// Starts a request from synchronous code, which must then call `wait` or `cancel` once.
    package func start(_ request: HTTPRequest) -> PendingResponse {
        let worker = takeWorker()
        worker.queue.async { worker.outcome = worker.send(request, nil) }
        return PendingResponse(request: request, pool: self, worker: worker)
    }

    private func takeWorker() -> Worker {
        idle.withLock { $0.popLast() } ?? Worker(configuration)
    }

    fileprivate func finish(
        _ worker: Worker,
        _ outcome: Outcome
    ) throws(HTTPError) -> HTTPResponse {
        if !worker.isCanceled {
            idle.withLock { if $0.count < maxIdle { $0.append(worker) } }
        }
        return try outcome.get()
    }
}

/// A request in progress on a thread of an `HTTPPool`.
package struct PendingResponse {
    package let request: HTTPRequest
    fileprivate let pool: HTTPPool
    fileprivate let worker: Worker

    /// Blocks until the request has ended.
    package func wait() throws(HTTPError) -> HTTPResponse {
        guard let outcome = worker.queue.sync(execute: { worker.outcome.take() }) else {
            fatalError("waited twice for \(request.address)")
        }
        return try pool.finish(worker, outcome)
    }

    /// Aborts the request, and blocks until its body is no longer read.
    package func cancel() {
        worker.cancel()
        worker.queue.sync {}
    }
}

private typealias Outcome = Result<HTTPResponse, HTTPError>

/// Unchecked because `connection` and `outcome` are used only on `queue`.
private final class Worker: @unchecked Sendable {
    /// A serial queue gets a thread even when all cores are busy; a concurrent queue does not.
    let queue = DispatchQueue(label: "http")
    /// The result of a started request, until it is collected.
    var outcome: Outcome?
    private let connection: HTTPConnection
    private let canceled = Mutex(false)

    init(_ configuration: HTTPConnection.Configuration) {
        connection = HTTPConnection(configuration)
    }

    var isCanceled: Bool { canceled.withLock { $0 } }

    func cancel() { canceled.withLock { $0 = true } }

    func send(_ request: HTTPRequest, _ receive: HTTPPool.Receiver?) -> Outcome {
        var request = request
        // Otherwise curl waits for "100 Continue" before it sends a large body.
        request.headers.append((name: "Expect", value: ""))
        var receiver: HTTPConnection.Receiver?
        if let receive { receiver = { piece, _ in receive(piece) } }
        return Result { () throws(HTTPError) in
            try connection.send(request, receive: receiver, isCanceled: { self.isCanceled })
        }
    }
}
