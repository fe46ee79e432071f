import Glibc

/// The process's environment and working directory, without Foundation.
enum Environment {
    static var variables: [String: String] {
        var variables: [String: String] = [:]
        var entry = unsafe environ
        while let text = unsafe entry.pointee {
            let parts = unsafe String(cString: text).split(
                separator: "=",
                maxSplits: 1,
                omittingEmptySubsequences: false
            )
            if parts.count == 2 { variables[String(parts[0])] = String(parts[1]) }
            unsafe entry += 1
        }
        return variables
    }

    /// Unless it runs as root, libdispatch tells syslog of each priority that it cannot set.
    static func silenceDispatch() { unsafe setenv("LIBDISPATCH_LOG", "NO", 0) }

    /// An absolute path; `/` if the directory no longer exists.
    static var workingDirectory: String {
        guard let path = unsafe getcwd(nil, 0) else { return "/" }
        defer { unsafe free(path) }
        return unsafe String(cString: path)
    }
}
