import CCryptography

/// The RS256 signature of RFC 7518. Nil if `pem` is not an unencrypted RSA private key.
package func rs256Signature(of message: [UInt8], privateKey pem: String) -> [UInt8]? {
    // Enough for OpenSSL's largest key, of 16,384 bits.
    let capacity = 2048
    var signature = [UInt8](repeating: 0, count: capacity)
    let count = unsafe ccrypto_sign_rs256(pem, message, message.count, &signature, capacity)
    return count > 0 ? Array(signature.prefix(count)) : nil
}
