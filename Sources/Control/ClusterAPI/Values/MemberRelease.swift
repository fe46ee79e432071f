/// The release of this project that a member's binary or image is from: `0.6.0`, or `<0.6.0` if
/// only a bound is known.
package struct MemberRelease: Hashable, Sendable, CustomStringConvertible {
    private let number: EtcdVersion
    /// The release is some release before `number`.
    private let isBound: Bool

    /// The oldest release that the operator fully works with. Members below it still start, serve,
    /// are backed up and can be upgraded.
    package static let floor = MemberRelease(number: EtcdVersion(0, 5), isBound: false)
    /// An `etcd-member` that does not print its release, or an agent without `writesUsers`.
    package static let unreported = MemberRelease(number: EtcdVersion(0, 4), isBound: true)
    /// An agent with `writesUsers` that does not report its release. It counts as above the floor.
    package static let unreportedByAgent = MemberRelease(number: EtcdVersion(0, 6), isBound: true)

    private init(number: EtcdVersion, isBound: Bool) {
        (self.number, self.isBound) = (number, isBound)
    }

    package init?(_ text: some StringProtocol) {
        guard let number = EtcdVersion(text.trimmingPrefix("<")) else { return nil }
        self.init(number: number, isBound: text.hasPrefix("<"))
    }

    package var description: String { "\(isBound ? "<" : "")\(number)" }

    package var isBelowFloor: Bool {
        isBound ? number <= Self.floor.number : number < Self.floor.number
    }
}

extension MemberRelease: Codable {
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let release = MemberRelease(try container.decode(String.self)) else {
            throw DecodingError.dataCorruptedError(
                in: container,
                debugDescription: "expected a release, such as 0.6.0"
            )
        }
        self = release
    }

    package func encode(to encoder: any Encoder) throws {
        try description.encode(to: encoder)
    }
}
