import CTLS
import Libc
import NIOCore

/// The verified certificate of the other side of a connection.
package struct PeerCertificate: Hashable, Sendable {
    /// Empty if the certificate has none.
    package let commonName: String
    /// Lower-case hex.
    package let serialNumber: String
    /// Unix seconds.
    package let notBefore: Int64
    /// Unix seconds.
    package let notAfter: Int64
    /// The SHA-256 of the public key of the trusted CA that verified it, in lower-case hex.
    package let authorityKeyID: String
}

/// The TLS state of one connection, without I/O. It calls nothing back, so every method is atomic
/// for a handler that may be re-entered. While idle it holds no buffers.
@safe
final class TLSSession {
    /// The most plaintext in one record.
    private static let recordSize = 16_384
    /// Enough for the header, IV, padding and MAC of any cipher.
    private static let recordOverhead = 96

    private let pointer: OpaquePointer
    /// Must outlive `pointer`.
    private let configuration: TLSConfiguration
    /// Plaintext that is not encrypted yet.
    private var unsent = ByteBuffer()
    /// Ciphertext that is not decrypted yet.
    private var unread = ByteBuffer()
    private var ciphertext = ByteBuffer()
    /// The first failure. OpenSSL's later ones only say that the session is broken.
    private(set) var failure: TLSError?
    private(set) var hasReceivedCloseNotify = false

    init(_ configuration: TLSConfiguration, serverName: String) throws(TLSError) {
        guard let pointer = unsafe ctls_session_create(configuration.pointer, serverName) else {
            throw TLSError.last(prefix: "cannot start a TLS session: ")
        }
        unsafe self.pointer = pointer
        self.configuration = configuration
    }

    deinit { unsafe ctls_session_free(pointer) }

    // MARK: Receiving

    func receive(_ bytes: ByteBuffer) {
        if unread.readableBytes == 0 {
            unread = bytes
        } else {
            unread.writeImmutableBuffer(bytes)
        }
    }

    /// Continues the handshake with what was received. Returns whether it is complete.
    func handshake() throws(TLSError) -> Bool {
        let input = unread
        let step = unsafe input.withUnsafeReadableBytes { source -> ctls_step in
            unsafe ctls_session_handshake(pointer, source.baseAddress, source.count)
        }
        if step.has_failed { throw recordFailure() }
        unread.moveReaderIndex(forwardBy: step.consumed)
        if unread.readableBytes == 0 { unread = ByteBuffer() }
        return step.is_done
    }

    /// Decrypts what was received, up to a record that sets `failure` or `hasReceivedCloseNotify`.
    func decrypt() -> ByteBuffer {
        let input = unread
        unread = ByteBuffer()
        guard input.readableBytes > 0, failure == nil else { return ByteBuffer() }
        let limit = unsafe ctls_session_plaintext_limit(pointer, input.readableBytes)
        var plaintext = ByteBuffer()
        let step = transform(input, into: &plaintext, capacity: limit, isEncrypting: false)
        if step.has_failed { _ = recordFailure() }
        if step.is_done { hasReceivedCloseNotify = true }
        return plaintext
    }

    // MARK: Sending

    /// Queues plaintext during the handshake.
    func hold(_ bytes: ByteBuffer) { unsent.writeImmutableBuffer(bytes) }

    /// Encrypts plaintext in full records, and keeps the last record for later writes to fill.
    /// Only small writes and the ends of large ones are copied.
    func send(_ bytes: ByteBuffer) throws(TLSError) {
        var rest = bytes
        if unsent.readableBytes > 0 {
            let room = max(0, Self.recordSize - unsent.readableBytes)
            if let head = rest.readSlice(length: min(room, rest.readableBytes)) { hold(head) }
        }
        guard rest.readableBytes > 0 else { return }
        try flush()
        let records = (rest.readableBytes - 1) / Self.recordSize
        if let full = rest.readSlice(length: records * Self.recordSize) { try encrypt(full) }
        unsent = rest.slice()
    }

    /// Encrypts all queued plaintext.
    func flush() throws(TLSError) {
        let input = unsent
        unsent = ByteBuffer()
        try encrypt(input)
    }

    /// Queues close_notify.
    func close() { unsafe ctls_session_close(pointer) }

    /// Removes and returns the ciphertext to write to the socket.
    func takeCiphertext() -> ByteBuffer {
        let pending = unsafe ctls_session_pending(pointer)
        var output = ciphertext
        ciphertext = ByteBuffer()
        guard pending > 0 else { return output }
        _ = unsafe output.writeWithUnsafeMutableBytes(minimumWritableBytes: pending) { target in
            unsafe ctls_session_take(pointer, target.baseAddress)
        }
        return output
    }

    private func encrypt(_ input: ByteBuffer) throws(TLSError) {
        let count = input.readableBytes
        guard count > 0 else { return }
        let limit = count + (count / Self.recordSize + 1) * Self.recordOverhead
        let step = transform(input, into: &ciphertext, capacity: limit, isEncrypting: true)
        if step.has_failed { throw recordFailure() }
    }

    private func transform(
        _ input: ByteBuffer,
        into output: inout ByteBuffer,
        capacity: Int,
        isEncrypting: Bool
    ) -> ctls_step {
        var step = ctls_step()
        _ = unsafe output.writeWithUnsafeMutableBytes(minimumWritableBytes: capacity) { target in
            step = unsafe input.withUnsafeReadableBytes { source -> ctls_step in
                unsafe ctls_session_transform(
                    pointer,
                    isEncrypting,
                    source.baseAddress,
                    source.count,
                    target.baseAddress,
                    capacity
                )
            }
            return step.produced
        }
        return step
    }

    private func recordFailure() -> TLSError {
        if let failure { return failure }
        var first = TLSError.last()
        let cause = unsafe ctls_session_cause(pointer)
        first.connection =
            switch Int(cause) {
            case CTLS_UNKNOWN_CA: .unknownCA
            case CTLS_WRONG_NAME: .wrongName
            case CTLS_EXPIRED: .expired
            case CTLS_NO_TLS: .wrongScheme
            default: nil
            }
        failure = first
        return first
    }

    // MARK: Results of the handshake

    var peerCertificate: PeerCertificate? {
        guard let peer = unsafe ctls_session_peer(pointer) else { return nil }
        let name = unsafe takeText(ctls_certificate_common_name(peer))
        let serial = unsafe takeText(ctls_certificate_serial(peer))
        let facts = unsafe ctls_certificate_inspect(peer)
        var authorityKeyID = ""
        if let authority = unsafe ctls_session_peer_authority(pointer) {
            authorityKeyID = unsafe takeText(ctls_certificate_key_id(authority))
        }
        return PeerCertificate(
            commonName: name,
            serialNumber: serial,
            notBefore: facts.not_before,
            notAfter: facts.not_after,
            authorityKeyID: authorityKeyID
        )
    }

    /// The DNS names and IP addresses in the other side's verified certificate.
    var peerHosts: [String] {
        guard let peer = unsafe ctls_session_peer(pointer) else { return [] }
        let hosts = unsafe takeText(ctls_certificate_hosts(peer))
        return hosts.split(separator: " ").map { String($0) }
    }

    var negotiatedProtocol: String? {
        let name = unsafe takeText(ctls_session_protocol(pointer))
        return name.isEmpty ? nil : name
    }
}

/// Copies and frees a C string that CTLS returned.
func takeText(_ pointer: UnsafeMutablePointer<CChar>?) -> String {
    guard let text = unsafe pointer else { return "" }
    defer { unsafe ctls_text_free(text) }
    return unsafe String(cString: text)
}
