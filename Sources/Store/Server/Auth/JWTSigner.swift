import CTLS
import FoundationEssentials
import GRPC
import Keyspace

/// Issues and verifies JSON Web Tokens with etcd's claims, for one algorithm and key.
@safe
final class JWTSigner: @unchecked Sendable {  // the OpenSSL key is immutable
    struct Claims: Decodable {
        let username: String
        let revision: UInt64
        // In seconds since 1970. Tokens of other issuers may have any of them.
        var exp: Double?
        var nbf: Double?
        var iat: Double?

        func isValid(atSecond second: Int64) -> Bool {
            let now = Double(second)
            let start = max(nbf ?? 0, iat ?? 0)
            return now >= start.rounded(.down) && now < (exp ?? .infinity)
        }
    }

    private struct Header: Decodable {
        let alg: String
    }

    private let algorithm: String
    private let ttlNanoseconds: Int64
    private let canSign: Bool
    private let handle: OpaquePointer

    init(
        algorithm: String,
        privateKey: [UInt8],
        publicKey: [UInt8],
        ttlNanoseconds: Int64
    ) throws(Fatal) {
        let created = unsafe ctls_signer_create(
            algorithm,
            privateKey,
            privateKey.count,
            publicKey,
            publicKey.count
        )
        guard let handle = unsafe created else {
            throw AuthSettings.invalid(unsafe String(cString: ctls_error()))
        }
        unsafe self.handle = handle
        self.algorithm = algorithm
        self.ttlNanoseconds = ttlNanoseconds
        canSign = !privateKey.isEmpty
    }

    deinit { unsafe ctls_signer_free(handle) }

    func token(for identity: AuthIdentity, atMillisecond now: Int64) throws(EtcdError) -> String {
        guard canSign else {
            throw EtcdError(code: 2, message: "auth: token signing attempted with verify-only key")
        }
        let expiry = (now + ttlNanoseconds / 1_000_000) / 1_000
        let header = #"{"alg":"\#(algorithm)","typ":"JWT"}"#
        let name = JSONText.string(identity.name)
        let claims = #"{"exp":\#(expiry),"revision":\#(identity.revision),"username":\#(name)}"#
        let signed = Self.encode(Array(header.utf8)) + "." + Self.encode(Array(claims.utf8))
        let bytes = Array(signed.utf8)
        var signature = [UInt8](repeating: 0, count: Int(CTLS_SIGNATURE_SIZE))
        let count = unsafe ctls_signer_sign(handle, bytes, bytes.count, &signature)
        guard count > 0 else {
            let reason = unsafe String(cString: ctls_error())
            throw EtcdError(code: 13, message: "auth: \(reason)")
        }
        return signed + "." + Self.encode(Array(signature.prefix(count)))
    }

    /// The claims of a token with a valid signature, whatever their validity period. The token's
    /// header never selects the algorithm, and no JSON is parsed before the signature is checked.
    func claims(of token: String) -> Claims? {
        let parts = token.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, let signature = Self.decode(parts[2]) else { return nil }
        let signed = Array("\(parts[0]).\(parts[1])".utf8)
        guard unsafe ctls_signer_verify(handle, signed, signed.count, signature, signature.count)
        else { return nil }
        guard let header = Self.decode(parts[0]), let claims = Self.decode(parts[1]),
            (try? JSONDecoder().decode(Header.self, from: Data(header)))?.alg == algorithm
        else { return nil }
        return try? JSONDecoder().decode(Claims.self, from: Data(claims))
    }

    private static func encode(_ bytes: [UInt8]) -> String {
        Data(bytes).base64EncodedString(options: [.base64URLAlphabet, .omitPaddingCharacter])
    }

    /// Foundation decodes only the standard alphabet.
    private static func decode(_ text: Substring) -> [UInt8]? {
        Base64.decode(String(text.map { $0 == "-" ? "+" : $0 == "_" ? "/" : $0 }))
    }
}
