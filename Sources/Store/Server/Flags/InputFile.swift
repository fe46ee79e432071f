import DiskIO
import Glibc

/// Reads a file named by a flag until EOF. `Disk` relies on the file size, so it would see a pipe
/// as empty.
func readInputFile(_ path: String, maxSize: Int) throws(DiskError) -> [UInt8] {
    let descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw DiskError(errno: errno, "open", path) }
    defer { close(descriptor) }
    var bytes: [UInt8] = []
    var chunk = [UInt8](repeating: 0, count: 1 << 16)
    while bytes.count <= maxSize {
        let count = unsafe read(descriptor, &chunk, chunk.count)
        if count == 0 { return bytes }
        if count < 0, errno != EINTR { throw DiskError(errno: errno, "read", path) }
        bytes += chunk.prefix(max(0, count))
    }
    throw DiskError(.tooLarge, "read", path, reason: "larger than \(maxSize) bytes")
}
