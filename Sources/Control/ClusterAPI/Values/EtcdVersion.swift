/// A release of etcd: `3.5.1`.
package struct EtcdVersion: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let major: Int
    package let minor: Int
    package let patch: Int

    package init(_ major: Int, _ minor: Int, _ patch: Int = 0) {
        self.major = major
        self.minor = minor
        self.patch = patch
    }

    /// Parses `3.5.1`, ignoring any suffix, as in `3.6.0-rc.1`. Nil if the text is not a version.
    package init?(_ text: some StringProtocol) {
        let release = text.prefix { $0 != "-" && $0 != "+" }
        let numbers = release.split(separator: ".", omittingEmptySubsequences: false)
            .compactMap { Int($0) }
        guard numbers.count == 3, release.count(where: { $0 == "." }) == 2 else { return nil }
        self.init(numbers[0], numbers[1], numbers[2])
    }

    package var description: String { "\(major).\(minor).\(patch)" }

    package static func < (left: EtcdVersion, right: EtcdVersion) -> Bool {
        (left.major, left.minor, left.patch) < (right.major, right.minor, right.patch)
    }

    /// The minor version, such as `3.5`.
    package var line: String { "\(major).\(minor)" }

    /// - Parameter text: A release (`3.5.1`) or a minor version (`3.5`).
    package func isMatched(by text: String) -> Bool { "\(self).".hasPrefix(text + ".") }

    /// Whether this minor version directly follows that of `other`.
    func isNext(after other: EtcdVersion) -> Bool {
        major == other.major && minor == other.minor + 1
    }

    package func isOfOlderLine(than other: EtcdVersion) -> Bool {
        (major, minor) < (other.major, other.minor)
    }
}

extension EtcdVersion {
    /// The releases that `etcd-member` can announce, oldest first.
    package static let embedded = [oldestEmbedded, EtcdVersion(3, 6, 14), newestEmbedded]
    /// Every release of `etcd-member` supports this version, and reports it by default.
    package static let oldestEmbedded = EtcdVersion(3, 5, 33)
    package static let newestEmbedded = EtcdVersion(3, 7, 1)

    /// The release that `etcd-member` announces with this value of `--compatibility`.
    package init(compatibility: String?) {
        self = Self.embedded.first { $0.line == compatibility } ?? Self.oldestEmbedded
    }
}
