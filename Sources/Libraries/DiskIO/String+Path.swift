extension String {
    /// The directory that holds the last component of an absolute path.
    package var parent: String {
        guard let slash = lastIndex(of: "/"), slash != startIndex else { return "/" }
        return String(self[..<slash])
    }

    package var lastComponent: String {
        split(separator: "/").last.map(String.init) ?? self
    }
}
