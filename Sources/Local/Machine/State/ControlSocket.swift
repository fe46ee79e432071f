import DiskIO

/// The location of an operator's control socket.
package enum ControlSocket {
    /// sun_path has 108 bytes, one of them for the final zero.
    private static let maxLength = 107

    /// In the state directory, or where that path is too long for a socket below a folder of this
    /// user for things that live as long as a login.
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
