import DiskIO
import Libc

package enum ControlSocket {
    /// SwiftNIO's limit on every system, although Linux allows 107 bytes.
    private static let maxLength = 103

    /// The socket is in the state directory. If that path is too long for a socket, it is in
    /// `XDG_RUNTIME_DIR`, or else in a per-user directory under `/tmp`.
    package static func path(for root: String) -> String {
        let path = root + "/operator.sock"
        if path.utf8.count <= maxLength { return path }
        let base = environment("XDG_RUNTIME_DIR") ?? "/tmp/etcd-operator-\(effectiveUser())"
        // FNV-1a of the root: short, and the same in every process.
        let hash = root.utf8.reduce(0xCBF2_9CE4_8422_2325 as UInt64) {
            ($0 ^ UInt64($1)) &* 0x0000_0100_0000_01B3
        }
        return "\(base)/etcd-operator-\(String(hash, radix: 16)).sock"
    }
}
