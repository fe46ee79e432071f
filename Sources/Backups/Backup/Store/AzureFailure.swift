import ClusterAPI
import HTTPClient

struct AzureFailure: ServiceFailure {
    private let status: Int
    private let code: String
    private let message: Quotation

    init(_ response: HTTPResponse) {
        let document = XMLTree(response.body)
        status = response.status
        code = response.headers["x-ms-error-code"] ?? document?["Code"] ?? ""
        // The other lines are a request ID and a time, which would make every error differ.
        message = Quotation((document?["Message"] ?? "").prefix { !$0.isNewline })
    }

    var isTransient: Bool {
        status == 408 || status == 429 || (status >= 500 && status != 501 && status != 505)
    }

    var mayNeedNewCredentials: Bool { status == 401 || status == 403 }

    var isMissingBlob: Bool { status == 404 && code == "BlobNotFound" }

    /// Whether a write was refused because a blob with that name already exists.
    var isExistingBlob: Bool {
        let codes = ["BlobAlreadyExists", "UnauthorizedBlobOverwrite", "BlobArchived"]
        return status == 412 || codes.contains(code) || isImmutable
    }

    private var isImmutable: Bool { code.hasPrefix("BlobImmutableDueTo") }

    func error(in place: String, object name: String?) -> StoreError {
        let location = name.map { "\(place)/\($0)" } ?? place
        let title = code.isEmpty ? "HTTP status \(status)" : code
        let what = "\(location): \(title)" + (message.isEmpty ? "" : ": \(message)")
        if isTransient { return StoreError(.unavailable, what) }
        if isMissingBlob { return StoreError(.notFound, what) }
        if isImmutable {
            return StoreError(
                .denied,
                "\(location): the blob is immutable (\(code))",
                remedy: "clear its legal hold, or keep backups longer than the immutability policy"
            )
        }
        switch (code, status) {
        case ("BlobArchived", _), ("BlobBeingRehydrated", _):
            return StoreError(
                .denied,
                "\(location): the blob is archived and must be rehydrated first",
                remedy: "run `az storage blob set-tier --tier Hot` on it and wait for the change"
            )
        case ("SnapshotsPresent", _):
            return StoreError(
                .denied,
                "\(location): the blob has snapshots, so it cannot be deleted",
                remedy: "run `az storage blob delete --delete-snapshots only` on it"
            )
        case ("ContainerNotFound", _), ("ContainerBeingDeleted", _):
            return StoreError(
                .misconfigured,
                what,
                remedy: "create the container or correct its name"
            )
        case ("AuthenticationFailed", _):
            return StoreError(
                refusing: what,
                remedy: "check the account key or the SAS token's expiry, and \(thisRuntime.clock)"
            )
        case ("AuthorizationFailure", _):
            return StoreError(
                refusing: what,
                remedy: "check the account's network rules, and the scope of the SAS token"
            )
        case (_, 401), (_, 403):
            return StoreError(refusing: what, remedy: "check the credentials and their permissions")
        case ("InvalidResourceName", _), ("InvalidUri", _), (_, 404):
            return StoreError(
                .misconfigured,
                what,
                remedy: "check the container's name, and that the endpoint does not include it"
            )
        default: return StoreError(.other, what)
        }
    }
}
