import Cryptography
import FoundationEssentials
package import HTTPClient

/// Signs requests to Azure Blob Storage with an account key.
package struct AzureSharedKey {
    private let account: String
    private let key: [UInt8]

    /// The standard headers that are signed, in their order.
    private static let signedHeaders = [
        "content-encoding", "content-language", "content-length", "content-md5", "content-type",
        "date", "if-modified-since", "if-match", "if-none-match", "if-unmodified-since", "range",
    ]

    /// Nil if the key is not Base64.
    package init?(account: String, key: String) {
        guard let bytes = Data(base64Encoded: key), !bytes.isEmpty else { return nil }
        self.account = account
        self.key = Array(bytes)
    }

    /// The value of the `Authorization` header.
    ///
    /// - Parameter query: The parameters of the request's URL, not percent-encoded.
    package func authorization(
        of request: HTTPRequest,
        query: [(name: String, value: String)]
    ) -> String {
        var headers: [String: String] = [:]
        for header in request.headers { headers[header.name.lowercased()] = header.value }
        if request.body.count > 0 { headers["content-length"] = "\(request.body.count)" }
        var lines: [String] = [request.method.rawValue]
        lines += AzureSharedKey.signedHeaders.map { headers[$0] ?? "" }
        for (name, value) in headers.sorted(by: { $0.key < $1.key }) where name.hasPrefix("x-ms-") {
            lines.append("\(name):\(value)")
        }
        // libcurl refuses a malformed URL, with the reason.
        let path = URLComponents(string: request.url)?.percentEncodedPath ?? ""
        lines.append("/\(account)\(path)")
        lines += query.sorted { $0.name < $1.name }.map { "\($0.name.lowercased()):\($0.value)" }
        let signature = hmacSHA256(of: Array(lines.joined(separator: "\n").utf8), key: key)
        return "SharedKey \(account):\(Data(signature).base64EncodedString())"
    }
}
