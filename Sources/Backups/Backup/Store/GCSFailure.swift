import ClusterAPI
import FoundationEssentials
import HTTPClient

struct GCSFailure: ServiceFailure {
    private struct Document: Decodable {
        struct Detail: Decodable { let reason: String? }
        struct Body: Decodable {
            let message: String?
            let errors: [Detail]?
        }
        let error: Body
    }

    private let status: Int
    private let reason: String
    private let message: Quotation

    init(_ response: HTTPResponse) {
        let body = (try? JSONDecoder().decode(Document.self, from: Data(response.body)))?.error
        status = response.status
        reason = body?.errors?.first?.reason ?? ""
        // Downloads report errors as plain text.
        let text = String(decoding: response.body.prefix(400), as: UTF8.self)
        let isPlain = !text.hasPrefix("<") && !text.hasPrefix("{")
        message = Quotation(body?.message ?? (isPlain ? String(text.prefix { !$0.isNewline }) : ""))
    }

    var isTransient: Bool { status == 408 || status == 429 || (status >= 500 && status != 501) }

    var mayNeedNewCredentials: Bool { status == 401 || (status == 403 && !isRetained) }

    /// A missing bucket has the same status and reason; only the message differs.
    var isMissingObject: Bool { status == 404 && !message.contains("bucket does not exist") }

    /// Whether a write was refused because an object with that name already exists. An organization
    /// policy also gives 412, and only replacing an object needs the permission to delete.
    var isExistingObject: Bool {
        if status == 412 { return reason == "conditionNotMet" || reason.isEmpty }
        return isRetained || (status == 403 && message.contains("storage.objects.delete"))
    }

    /// The object has a hold or a retention period. The reason is often just `forbidden`.
    private var isRetained: Bool {
        guard status == 403 else { return false }
        return reason == "retentionPolicyNotMet" || message.contains("cannot be deleted")
    }

    var summary: String {
        "HTTP status \(status)" + (message.isEmpty ? "" : ": \(message)")
    }

    func error(in place: String, object name: String?) -> StoreError {
        let what = "\(name.map { "\(place)/\($0)" } ?? place): \(summary)"
        if isTransient { return StoreError(.unavailable, what) }
        if isRetained {
            return StoreError(
                .denied,
                what,
                remedy: "release the hold, or keep backups longer than the retention period"
            )
        }
        switch status {
        case 401, 403:
            return StoreError(refusing: what, remedy: "check the credentials and their permissions")
        case 404 where name != nil && isMissingObject: return StoreError(.notFound, what)
        case 404:
            return StoreError(
                .misconfigured,
                what,
                remedy: "create the bucket, or correct its name or the endpoint"
            )
        default: return StoreError(.other, what)
        }
    }
}
