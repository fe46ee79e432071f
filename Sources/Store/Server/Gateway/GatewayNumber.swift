/// A JSON number, kept as digits: floating point would change IDs above 2^53.
struct GatewayNumber {
    /// The number of bytes of its text.
    let length: Int
    private let isNegative: Bool
    private let whole: ArraySlice<UInt8>
    private var fraction: ArraySlice<UInt8> = []
    /// With its sign.
    private var exponent: ArraySlice<UInt8> = []

    private static let zero = UInt8(ascii: "0")

    /// Nil if the text does not start with a number.
    init?(prefixOf text: ArraySlice<UInt8>) {
        var rest = text
        func take(_ characters: String) -> Bool {
            guard let byte = rest.first, characters.utf8.contains(byte) else { return false }
            rest.removeFirst()
            return true
        }
        func digits() -> ArraySlice<UInt8> {
            let digits = rest.prefix { $0 &- Self.zero < 10 }
            rest.removeFirst(digits.count)
            return digits
        }
        isNegative = take("-")
        whole = digits()
        guard whole.count == 1 || whole.count > 1 && whole.first != Self.zero else { return nil }
        if take(".") {
            fraction = digits()
            if fraction.isEmpty { return nil }
        }
        if take("eE") {
            let start = rest.startIndex
            _ = take("+-")
            if digits().isEmpty { return nil }
            exponent = text[start..<rest.startIndex]
        }
        length = text.count - rest.count
    }

    /// Nil unless the text is exactly one integer that fits the type. Only `v2` accepts a fraction
    /// or an exponent, as in `1.5e3`.
    static func integer<Integer: FixedWidthInteger>(
        _ text: ArraySlice<UInt8>,
        _ dialect: GatewayDialect
    ) -> Integer? {
        guard let number = Self(prefixOf: text), number.length == text.count else { return nil }
        if dialect == .v2 { return number.expanded.flatMap { Integer($0) } }
        guard Integer.isSigned || !number.isNegative else { return nil }
        return Integer(String(decoding: text, as: UTF8.self))
    }

    /// The sign and digits without fraction or exponent; nil if it is no integer, or far too large.
    private var expanded: String? {
        var fraction = fraction
        while fraction.last == Self.zero { fraction.removeLast() }
        var digits: [UInt8] = whole == [Self.zero] ? [] : Array(whole)
        if digits.isEmpty, fraction.isEmpty { return "0" }
        let power: Int32? = exponent.isEmpty ? 0 : Int32(String(decoding: exponent, as: UTF8.self))
        guard let shift = power.map({ Int($0) }), digits.count + shift <= 20 else { return nil }
        if shift >= fraction.count {
            digits += fraction
            digits += repeatElement(Self.zero, count: shift - fraction.count)
        } else {
            guard fraction.isEmpty, digits.suffix(-shift).allSatisfy({ $0 == Self.zero }) else {
                return nil
            }
            digits.removeLast(-shift)
        }
        return (isNegative ? "-" : "") + String(decoding: digits, as: UTF8.self)
    }
}
