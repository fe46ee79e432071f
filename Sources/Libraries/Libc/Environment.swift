/// An environment variable; nil when it is unset or empty.
package func environment(_ name: String) -> String? {
    guard let value = unsafe getenv(name) else { return nil }
    let text = unsafe String(cString: value)
    return text.isEmpty ? nil : text
}

/// Makes a path absolute. Symlinks are not resolved, so `..` components are kept.
package func absolutePath(_ path: String) -> String {
    var whole = path
    if !path.hasPrefix("/"), let current = unsafe getcwd(nil, 0) {
        defer { unsafe free(current) }
        whole = unsafe "\(String(cString: current))/\(path)"
    }
    return "/" + whole.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
}

/// The system's description of an `errno` value.
package func systemMessage(_ number: Int32) -> String {
    guard let text = unsafe strerror(number) else { return "error \(number)" }
    return unsafe String(cString: text)
}
