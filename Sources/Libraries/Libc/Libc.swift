// swift-format-ignore-file: AlwaysUseLowerCamelCase

// The system's C library, for code that the kubectl plugin uses on macOS too.
#if canImport(Glibc)
@_exported public import Glibc

package let streamSocketType = Int32(SOCK_STREAM.rawValue)
#else
@_exported public import Darwin

package let streamSocketType = SOCK_STREAM

extension stat {
    package var st_mtim: timespec { st_mtimespec }
    package var st_ctim: timespec { st_ctimespec }
}

package func fdatasync(_ descriptor: Int32) -> Int32 { fsync(descriptor) }
#endif
