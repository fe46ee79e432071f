import Libc

/// The number of the user in whose name this program acts.
package func effectiveUser() -> UInt32 {
    geteuid()
}

/// The user that a file belongs to; nil when that cannot be told.
package func owner(of path: String) -> UInt32? {
    var info = stat()
    return unsafe stat(path, &info) == 0 ? info.st_uid : nil
}
