import ClusterAPI
import HTTPClient

/// An error response of S3 or STS.
struct S3Failure: ServiceFailure {
    private let status: Int
    /// Empty if the response has no error document, as for HEAD.
    let code: String
    private let message: Quotation
    private let bucketRegion: String?

    private static let transientCodes: Set<String> = [
        "InternalError", "SlowDown", "ServiceUnavailable", "RequestTimeout", "Throttling",
        "ThrottlingException", "IDPCommunicationError", "KMS.ThrottlingException",
        "KMS.KMSInternalException",
    ]

    init(_ response: HTTPResponse) {
        let root = XMLTree(response.body)
        // STS wraps the error in an ErrorResponse.
        let document = root?.name == "ErrorResponse" ? root?.child("Error") : root
        status = response.status
        code = document?["Code"] ?? ""
        message = Quotation(document?["Message"] ?? "")
        bucketRegion = response.headers["x-amz-bucket-region"]
    }

    /// The bucket's quota or the server's disks are used up. Amazon has neither limit, but Ceph and
    /// MinIO do. Garage and Backblaze say so only in the message of an AccessDenied.
    private var isFull: Bool {
        let marks: [String] = ["quota is reached", "cap exceeded"]
        return code.hasSuffix("QuotaExceeded") || status == 507
            || status == 403 && marks.contains { message.contains($0) }
    }

    /// Some of these codes come with status 400 or 200.
    var isTransient: Bool {
        if S3Failure.transientCodes.contains(code) { return true }
        return status == 429 || (status >= 500 && status != 501 && !isFull)
    }

    /// Expired credentials give 400, without a code in response to HEAD.
    var mayNeedNewCredentials: Bool {
        if status == 400 { return code.isEmpty || code == "ExpiredToken" }
        return status == 403 && code != "InvalidObjectState" && !isFull
    }

    var summary: String {
        let name = code.isEmpty ? "HTTP status \(status)" : code
        return message.isEmpty ? name : "\(name): \(message)"
    }

    /// A missing KMS permission is a plain AccessDenied, which only the message tells apart.
    private var concernsKMSKey: Bool {
        if code.lowercased().hasPrefix("kms") { return true }
        let marks: [String] = ["kms:", "KMS", "master key"]
        return code == "AccessDenied" && marks.contains { message.contains($0) }
    }

    func error(in place: String, object name: String?) -> StoreError {
        let location = name.map { "\(place)/\($0)" } ?? place
        let what = "\(location): \(summary)"
        if isFull { return StoreError(.full, what) }
        if isTransient { return StoreError(.unavailable, what) }
        if concernsKMSKey {
            return StoreError(
                refusing: what,
                remedy: "check that the KMS key is enabled and that the credentials have "
                    + "kms:GenerateDataKey and kms:Decrypt on it"
            )
        }
        switch (code, status) {
        case ("InvalidObjectState", _):
            return StoreError(
                .denied,
                "\(location): the object is archived and must be restored first",
                remedy: "run `aws s3api restore-object` on it and wait for that to finish"
            )
        case ("NoSuchBucket", _):
            return StoreError(.misconfigured, what, remedy: "create the bucket or correct its name")
        case ("RequestTimeTooSkewed", _):
            return StoreError(
                .denied,
                what,
                remedy: "correct \(thisRuntime.clock)"
            )
        case ("AuthorizationHeaderMalformed", _), ("PermanentRedirect", _), (_, 301):
            let region = bucketRegion.map { " to \($0)" } ?? ""
            return StoreError(.misconfigured, what, remedy: "correct the bucket's region\(region)")
        case (_, 403), (_, 401):
            return StoreError(refusing: what, remedy: "check the credentials and their permissions")
        case (_, 404) where name == nil:
            return StoreError(
                .misconfigured,
                what,
                remedy: "check the bucket's name, and that the endpoint does not include it"
            )
        case (_, 404): return StoreError(.notFound, what)
        case ("", 400) where name == nil:
            let remedy = "if the server requires TLS, let the endpoint begin with https://"
            return StoreError(.other, what, remedy: remedy)
        default: return StoreError(.other, what)
        }
    }
}
