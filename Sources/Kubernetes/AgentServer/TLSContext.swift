import CTLS

/// A server's certificate, key and trusted CA. OpenSSL allows sharing it between threads.
@safe
final class TLSContext: @unchecked Sendable {
    let pointer: OpaquePointer

    init(authority: String, certificate: String, key: String) throws(ListenError) {
        guard let pointer = unsafe ctls_context_create(authority, certificate, key) else {
            throw ListenError(description: "cannot load the server's certificates: \(lastError())")
        }
        unsafe self.pointer = pointer
    }

    deinit { unsafe ctls_context_free(pointer) }
}

/// Why this thread's last call into CTLS failed.
func lastError() -> String {
    unsafe String(cString: ctls_error())
}
