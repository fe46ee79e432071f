import Adapters
package import ClusterAPI
package import Controller
import Cryptography
import FoundationEssentials
import HTTPServer
import NIOHTTP1
package import StatusPage
import Synchronization

/// Collects what the status page shows. A request reads only memory, so it causes no I/O and gets
/// a response even while a disk hangs.
package final class StatusPageState: Sendable {
    static let path = "/status"

    private static let policy: String = {
        let digest: [UInt8] = SHA256.hash(data: Array(Page.stylesheet.source.utf8))
        let style = "style-src 'sha256-\(Data(digest).base64EncodedString())'"
        return "default-src 'none'; \(style); img-src data:; base-uri 'none'; "
            + "form-action 'none'; frame-ancestors 'none'"
    }()

    private let history: Mutex<StatusHistory>

    package init(eventsSince start: Timestamp? = nil) {
        history = Mutex(StatusHistory(eventsSince: start))
    }

    package func record(_ event: Event) {
        history.withLock { $0.record(event) }
    }

    /// Records an overview every few seconds until the task is canceled.
    package func sample(_ read: () -> Result<Overview, OperatorError>) async {
        while !Task.isCancelled {
            switch read() {
            case .success(let overview): history.withLock { $0.record(overview) }
            case .failure(let error):
                let message = error.description
                history.withLock { $0.recordFailure(message) }
            }
            // Cancellation only ends the sleep early.
            try? await Task.sleep(for: StatusHistory.interval)
        }
    }

    func response(to query: String) -> HTTPService.Response {
        let current = history.withLock { $0 }
        let page = Page(current, query: query, at: wallNow())
        let headers: HTTPHeaders = [
            "Content-Type": "text/html; charset=utf-8",
            "Content-Security-Policy": Self.policy,
            "X-Content-Type-Options": "nosniff",
            "Cache-Control": "no-store",
            // Idle browsers must not hold the few connections that Prometheus needs too.
            "connection": "close",
        ]
        let status: HTTPResponseStatus = page.isFound ? .ok : .notFound
        return HTTPService.Response(status, page.html.source, headers: headers)
    }
}
