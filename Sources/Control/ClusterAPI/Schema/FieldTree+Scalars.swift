/// Reads booleans and integers as kubectl does, following YAML 1.1.
///
/// The YAML parser leaves `y` and `1_000` as strings, because they are also valid names and labels.
/// They are reinterpreted only for a field that expects a boolean or a number.
extension FieldTree.Value {
    private static let quotesHint = "; remove the quotes"

    func checkedBoolean() throws(ValueError) -> Bool {
        let expected = FieldType.boolean.expectation
        if case .bool(let flag) = self { return flag }
        guard case .string(let text) = self else { throw ValueError(expected: expected) }
        let word = text.lowercased()
        if word == "y" || word == "n" { return word == "y" }
        let isQuoted = ["true", "false", "yes", "no", "on", "off"].contains(word)
        throw ValueError(expected: expected, hint: isQuoted ? Self.quotesHint : "")
    }

    func checkedInteger(in range: ClosedRange<Int64>) throws(ValueError) -> Int64 {
        if let number = wholeNumber, range.contains(number) { return number }
        throw ValueError(expected: FieldType.integer(range).expectation, hint: numberHint)
    }

    /// The value of `12`, `1e4`, `3.0`, `10_000` or `03`.
    var wholeNumber: Int64? {
        switch self {
        case .integer(let number): return number
        case .number(let text):
            // Beyond 2^53, a Double may have rounded the number.
            guard let number = Double(text), abs(number) < 0x1p53 else { return nil }
            return Int64(exactly: number)
        case .string(let text):
            guard text.first != "_", let number = Int64(text.filter({ $0 != "_" })) else {
                return nil
            }
            // With a leading zero, only a single digit is the same in octal and in decimal.
            if text.hasPrefix("0") { return text.count > 1 && number < 10 ? number : nil }
            return text.contains("_") ? number : nil
        default: return nil
        }
    }

    /// Why a string that looks like a number is not read as one; empty for any other value.
    var numberHint: String {
        guard case .string(let text) = self, wholeNumber == nil, Double(text)?.isFinite == true
        else { return "" }
        guard text.hasPrefix("0"), let number = Int64(text), number > 0 else {
            return Self.quotesHint
        }
        return "; remove the leading zero, which means octal to kubectl and decimal in YAML 1.2"
    }
}
