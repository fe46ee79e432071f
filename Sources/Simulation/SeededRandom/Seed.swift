/// The number that determines a randomized run.
package struct Seed: Hashable, Sendable {
    package let value: UInt64

    package init(_ value: UInt64) {
        self.value = value
    }

    package func generator() -> Generator {
        Generator(seed: value)
    }

    /// An independent generator for each `purpose`, unaffected by how much the others draw.
    package func generator(for purpose: UInt64) -> Generator {
        var mixer = Generator(seed: value ^ (purpose &* 0xD6E8_FEB8_6659_FD93))
        return Generator(seed: mixer.next())
    }
}
