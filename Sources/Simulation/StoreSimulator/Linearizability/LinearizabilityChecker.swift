package import SimulationKit

/// Checks whether a client history is linearizable, by three methods:
///
/// - `.revisions` (see `RevisionOrder`) checks everything. It takes linear time, unless many
///   changes of unknown outcome are interchangeable.
/// - `.keys` searches each key's operations separately, since a history is linearizable exactly
///   when each key's is. It requires single-key operations, and ignores header revisions and thus
///   the order between keys.
/// - `.search` (see `LinearSearch`) checks everything. It is exponential in the number of
///   overlapping operations.
///
/// Each is complete for what it checks, within the step limit.
package enum LinearizabilityChecker {
    package enum CheckMethod: Hashable, Sendable, CaseIterable {
        case revisions
        case keys
        case search
    }

    package enum Verdict: Hashable, Sendable {
        case linearizable
        case violation(Violation)
        /// The step limit was reached, or `.keys` met a multi-key operation.
        case undecided(String)
    }

    package static let name = "linearizability"
    /// The violation name used when no method reaches a verdict.
    package static let undecidedName = "linearizability undecided"
    /// The limit on attempts to apply an operation to a state; takes a few seconds.
    package static let stepsMax = 2_000_000

    /// Returns a violation if the history is not linearizable or no method can decide. The store
    /// starts empty, at revision 1.
    package static func check(_ history: [Operation]) -> Violation? {
        var reasons: [String] = []
        for way in CheckMethod.allCases {
            switch verdict(on: history, by: way) {
            case .linearizable:
                // Keys alone say nothing about the order between them.
                if way != .keys { return nil }
            case .violation(let violation): return violation
            case .undecided(let reason): reasons.append(reason)
            }
        }
        return Violation(undecidedName, reasons.joined(separator: "\n"))
    }

    package static func verdict(
        on history: [Operation],
        by way: CheckMethod,
        steps: Int = stepsMax
    ) -> Verdict {
        let history = history.map(\.withNormalizedOutcome)
        var steps = steps
        switch way {
        case .revisions:
            switch RevisionOrder.check(history, steps: &steps) {
            case .linearizable: return .linearizable
            case .violation(let text): return .violation(Violation(name, text))
            case .undecided:
                return .undecided("by revisions: too many ways to fill the gaps between them")
            }
        case .keys: return verdictByKeys(history, &steps)
        case .search:
            return search(FullStoreModel(), history, "", &steps)
        }
    }

    private static func verdictByKeys(_ history: [Operation], _ steps: inout Int) -> Verdict {
        var byKey: [String: [Operation]] = [:]
        for operation in history {
            guard let key = operation.request.onlyKey else {
                return .undecided("by keys: there are operations on several keys")
            }
            byKey[key, default: []].append(operation)
        }
        var undecided: Verdict?
        for (key, operations) in byKey.sorted(by: { $0.key < $1.key }) {
            switch search(SingleKeyModel(key: key), operations, " on the key \(key)", &steps) {
            case .linearizable: break
            case .violation(let violation): return .violation(violation)
            case .undecided(let reason): undecided = .undecided(reason)
            }
        }
        return undecided ?? .linearizable
    }

    private static func search<Model: SequentialModel>(
        _ model: Model,
        _ operations: [Operation],
        _ place: String,
        _ steps: inout Int
    ) -> Verdict {
        if let misfit = operations.first(where: {
            $0.response != nil && $0.response?.isChange(by: $0.request) == nil
        }) {
            return .violation(Violation(name, "\(misfit)\nthis response does not fit the request"))
        }
        // Each step may cache one set of operations. Limit that to 512 MiB.
        let bytes = operations.count / 8 + 256
        var allowed = min(steps, (512 << 20) / bytes)
        steps -= allowed
        defer { steps += allowed }
        var search = LinearSearch(model, operations)
        switch search.run(steps: &allowed) {
        case .linearizable: return .linearizable
        case .contradiction(let longest, let blocked):
            return .violation(Violation(name, text(operations, longest, blocked, place)))
        case .undecided(let longest):
            return .undecided(
                "by search: \(longest.count) of \(operations.count) operations\(place) were "
                    + "ordered when the step limit was reached"
            )
        }
    }

    private static func text(
        _ operations: [Operation],
        _ longest: [Int],
        _ blocked: Int?,
        _ place: String
    ) -> String {
        var lines = ["\(longest.count) of \(operations.count) operations\(place) can be ordered:"]
        if longest.count > 8 { lines.append("...") }
        for number in longest.suffix(8) { lines.append("\(operations[number])") }
        if let blocked {
            lines.append("this operation must take effect next, but its response does not fit:")
            lines.append("\(operations[blocked])")
        }
        return lines.joined(separator: "\n")
    }
}

extension Operation {
    /// The operation with an unknown outcome if it lacks either its return time or its response.
    fileprivate var withNormalizedOutcome: Operation {
        guard returned == nil || response == nil else { return self }
        var operation = self
        operation.returned = nil
        operation.response = nil
        return operation
    }
}
