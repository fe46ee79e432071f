import Libc

package func effectiveUser() -> UInt32 {
    geteuid()
}

/// The UID of the file's owner; nil if `stat` fails.
package func owner(of path: String) -> UInt32? {
    var info = stat()
    return unsafe stat(path, &info) == 0 ? info.st_uid : nil
}
