/// The release of this project that a member's binary or image is from, such as `0.6.0`.
package struct MemberRelease: Hashable, Sendable, CustomStringConvertible {
    /// Nil for a release that does not report its number.
    private let number: EtcdVersion?

    /// The oldest release whose members and agents the operator works with. Stored data has no
    /// such limit.
    package static let floor = EtcdVersion(0, 6)
    /// Some release before the floor.
    package static let unreported = MemberRelease(number: nil)

    private init(number: EtcdVersion?) { self.number = number }

    package init?(_ text: some StringProtocol) {
        guard let number = EtcdVersion(text.trimmingPrefix("<")) else { return nil }
        self.init(number: text.hasPrefix("<") ? nil : number)
    }

    package var description: String { number?.description ?? "<\(Self.floor)" }

    package var isBelowFloor: Bool { isBefore(Self.floor) }

    package func isBefore(_ release: EtcdVersion) -> Bool { number.map { $0 < release } ?? true }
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
