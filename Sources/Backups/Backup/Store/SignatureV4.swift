package import ClusterAPI
import Cryptography
import Encoding
import FoundationEssentials
package import HTTPClient

/// Signs S3 requests with AWS Signature Version 4.
///
/// libcurl's own signer is not used because its treatment of the query differs between releases:
/// 8.14 to 8.18 sign `%2B` as a space.
package struct SignatureV4 {
    private let keys: S3Credentials.ResolvedCredentials
    private let region: String

    package init(keys: S3Credentials.ResolvedCredentials, region: String) {
        self.keys = keys
        self.region = region
    }

    /// Returns the request with `Authorization` and the headers that it depends on. Every header
    /// of the request is signed.
    ///
    /// - Parameters:
    ///   - request: Its path and query must be percent-encoded as by `percentEncoded`.
    ///   - payloadHash: The SHA-256 of the body, in hexadecimal.
    package func signed(
        _ request: HTTPRequest,
        payloadHash: String,
        at time: Timestamp
    ) -> HTTPRequest {
        // libcurl refuses a malformed URL, with the reason.
        guard let url = URLComponents(string: request.url) else { return request }
        let isDefaultPort = url.port == (url.scheme?.lowercased() == "https" ? 443 : 80)
        let port = isDefaultPort ? "" : url.port.map { ":\($0)" } ?? ""
        let date = Timestamp(seconds: time.seconds).description.filter { $0 != "-" && $0 != ":" }
        var request = request
        request.headers.append((name: "Host", value: (url.encodedHost ?? "") + port))
        request.headers.append((name: "x-amz-content-sha256", value: payloadHash))
        request.headers.append((name: "x-amz-date", value: date))
        if let token = keys.token {
            request.headers.append((name: "x-amz-security-token", value: token))
        }

        var values: [String: String] = [:]
        for header in request.headers {
            let words = header.value.split(separator: " ")
            values[header.name.lowercased()] = words.joined(separator: " ")
        }
        let headers = values.sorted { $0.key < $1.key }
        let names: String = headers.map { $0.key }.joined(separator: ";")
        let lines: String = headers.map { "\($0.key):\($0.value)\n" }.joined()
        let canonicalRequest: [String] = [
            request.method.rawValue, url.path.isEmpty ? "/" : url.percentEncodedPath,
            SignatureV4.canonicalQuery(url.percentEncodedQuery ?? ""), lines, names, payloadHash,
        ]
        let digest = SHA256.hash(data: Array(canonicalRequest.joined(separator: "\n").utf8))

        let scopeParts: [String] = [String(date.prefix(8)), region, "s3", "aws4_request"]
        let scope = scopeParts.joined(separator: "/")
        var key = Array("AWS4\(keys.secretKey)".utf8)
        for part in scopeParts { key = SignatureV4.hmac(part, key: key) }
        let text = "AWS4-HMAC-SHA256\n\(date)\n\(scope)\n\(hexadecimal(digest))"
        let signature = hexadecimal(SignatureV4.hmac(text, key: key))
        let authorization =
            "AWS4-HMAC-SHA256 Credential=\(keys.accessKey)/\(scope), "
            + "SignedHeaders=\(names), Signature=\(signature)"
        request.headers.append((name: "Authorization", value: authorization))
        return request
    }

    /// The parameters sorted by name, each with `=`. S3 requests repeat no name.
    private static func canonicalQuery(_ query: String) -> String {
        var values: [String: String] = [:]
        for parameter in query.split(separator: "&") {
            let name = parameter.prefix { $0 != "=" }
            values[String(name)] = String(parameter.dropFirst(name.count + 1))
        }
        let parameters = values.sorted { $0.key < $1.key }
        return parameters.map { "\($0.key)=\($0.value)" }.joined(separator: "&")
    }

    private static func hmac(_ text: String, key: [UInt8]) -> [UInt8] {
        hmacSHA256(of: Array(text.utf8), key: key)
    }
}
