import Encoding

/// A Kubernetes label selector, such as `tier=gold,env in (test,staging),!legacy`.
package struct LabelSelector: Hashable, Sendable {
    private enum Test: Hashable, Sendable {
        case exists, absent
        case oneOf([String])
        case noneOf([String])
        case above(Int64)
        case below(Int64)
    }

    private struct Requirement: Hashable, Sendable {
        let key: String
        let test: Test
    }

    private let requirements: [Requirement]

    package init(_ text: String) throws(ValueError) {
        var terms = [""]
        var isInSet = false
        for character in text {
            if character == "(" || character == ")" { isInSet = character == "(" }
            if character == ",", !isInSet {
                terms.append("")
            } else {
                terms[terms.count - 1].append(character)
            }
        }
        var requirements: [Requirement] = []
        for term in terms where !text.allSatisfy(\.isWhitespace) {
            guard let requirement = Self.requirement(trimmed(term)) else {
                throw ValueError(
                    expected: "a label selector such as key=value, key!=value, key in (a,b), "
                        + "key notin (a,b), key or !key, or several separated by commas"
                )
            }
            requirements.append(requirement)
        }
        self.requirements = requirements
    }

    /// True for the empty selector, which matches everything.
    package var isEmpty: Bool { requirements.isEmpty }

    /// As in Kubernetes, `!=` and `notin` also match when the label is absent.
    package func matches(_ labels: [String: String]) -> Bool {
        requirements.allSatisfy { requirement in
            let value = labels[requirement.key]
            let number: Int64? = value.flatMap { Int64($0) }
            switch requirement.test {
            case .exists: return value != nil
            case .absent: return value == nil
            case .oneOf(let values): return values.contains { $0 == value }
            case .noneOf(let values): return !values.contains { $0 == value }
            case .above(let bound): return (number ?? bound) > bound
            case .below(let bound): return (number ?? bound) < bound
            }
        }
    }

    private static func requirement(_ term: String) -> Requirement? {
        let key: String
        let found: Test?
        if term.hasPrefix("!") {
            key = trimmed(term.dropFirst())
            found = Test.absent
        } else {
            key = String(term.prefix { !$0.isWhitespace && !"=!<>".contains($0) })
            found = test(trimmed(term.dropFirst(key.count)))
        }
        guard let found, TextRule.qualifiedName.accepts(key) else { return nil }
        return Requirement(key: key, test: found)
    }

    /// Parses what follows the key.
    private static func test(_ text: String) -> Test? {
        if text.isEmpty { return Test.exists }
        let operators = ["==", "=", "!=", ">", "<", "in", "notin"]
        guard let name = operators.first(where: { text.hasPrefix($0) }) else { return nil }
        let operand = trimmed(text.dropFirst(name.count))
        var values = [operand]
        switch name {
        case ">": return Int64(operand).map { Test.above($0) }
        case "<": return Int64(operand).map { Test.below($0) }
        case "in", "notin":
            guard operand.hasPrefix("("), operand.hasSuffix(")") else { return nil }
            let list: Substring = operand.dropFirst().dropLast()
            values = list.split(separator: ",", omittingEmptySubsequences: false).map {
                trimmed($0)
            }
        default: break
        }
        guard values.allSatisfy({ TextRule.labelValue.accepts($0) }) else { return nil }
        return name == "!=" || name == "notin" ? Test.noneOf(values) : Test.oneOf(values)
    }
}
