import ClusterAPI
import FoundationEssentials
import HTTPClient

/// An OAuth 2.0 access token of Microsoft Entra ID or Google.
struct AccessToken: Codable {
    let value: String
    let expiry: Timestamp

    /// The response of RFC 6749, or that of Google's `generateAccessToken`.
    private struct Grant: Decodable {
        let accessToken: String
        let expiresIn: Int32?
        let expireTime: String?
    }

    private struct Refusal: Decodable {
        let error: String
        let errorDescription: String?
    }

    /// - Parameters:
    ///   - remedy: What to do if that fails.
    ///   - usesProxy: False for a metadata server, whose tokens a proxy must not see.
    init(
        from request: HTTPRequest,
        at now: Timestamp,
        remedy: String,
        usesProxy: Bool = true
    ) throws(StoreError) {
        let what = "cannot get an access token for the backup store"
        var settings = HTTPConnection.Configuration()
        settings.requestTimeout = .seconds(30)
        settings.usesProxy = usesProxy
        let response: HTTPResponse
        do throws(HTTPError) {
            response = try HTTPConnection(settings).send(request)
        } catch {
            let isTransient = error.kind == .unreachable || error.kind == .timeout
            let kind: StoreError.Kind = isTransient ? .unavailable : .misconfigured
            throw StoreError(kind, "\(what): \(error)", remedy: remedy)
        }
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        let body = Data(response.body)
        guard response.isSuccess else {
            // Google's impersonation and metadata services do not send OAuth's error document.
            let failure = GCSFailure(response)
            var reason = failure.summary
            if let refusal = try? decoder.decode(Refusal.self, from: body) {
                let line = refusal.errorDescription?.prefix { !$0.isNewline }
                reason = "\(Quotation(refusal.error + (line.map { ": \($0)" } ?? "")))"
            }
            let message = "\(what) from \(request.address): \(reason)"
            if failure.isTransient { throw StoreError(.unavailable, message) }
            throw StoreError(.denied, message, remedy: remedy)
        }
        guard let grant = try? decoder.decode(Grant.self, from: body) else {
            let message = "\(what): the response of \(request.address) has none"
            throw StoreError(.misconfigured, message, remedy: remedy)
        }
        value = grant.accessToken
        expiry =
            grant.expireTime.flatMap { Timestamp($0) }
            ?? now.advanced(by: .seconds(grant.expiresIn ?? 3600))
    }
}
