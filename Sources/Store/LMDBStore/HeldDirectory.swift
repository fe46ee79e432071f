internal import Glibc
internal import Keyspace

/// Tells whether a path still names the directory that it did. The directory stays open, so that
/// no other gets its inode.
final class HeldDirectory: Sendable {
    private let path: String
    private let descriptor: Int32

    init(_ path: String) throws(BackendError) {
        self.path = path
        descriptor = unsafe open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if descriptor < 0 { throw LMDBEnvironment.error(errno, "open the directory", path) }
    }

    deinit { _ = Glibc.close(descriptor) }

    var isInPlace: Bool {
        var (held, named) = (stat(), stat())
        guard unsafe fstat(descriptor, &held) == 0, unsafe stat(path, &named) == 0 else {
            return false
        }
        return (held.st_dev, held.st_ino) == (named.st_dev, named.st_ino)
    }
}
