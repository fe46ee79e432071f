import Raft
import SimulationKit

/// Checks that each entry is applied exactly once and in order, and that a restart never falls
/// behind the durable state.
struct AppliedOnceChecker {
    static let name = "no entry applied twice"
    private struct Progress {
        var applied = LogIndex.zero
        var durable = LogIndex.zero
    }
    private var machines: [Progress] = []

    private mutating func reach(_ machine: Int) {
        while machines.count <= machine { machines.append(Progress()) }
    }

    /// Records that a process started with this applied index.
    mutating func started(_ machine: Int, _ name: String, at index: LogIndex) -> Violation? {
        reach(machine)
        let durable = machines[machine].durable
        machines[machine].applied = index
        if index >= durable { return nil }
        return Violation(
            Self.name,
            "\(name) started at applied index \(index), but its backend had persisted \(durable)"
        )
    }

    mutating func note(_ machine: Int, _ name: String, _ index: LogIndex) -> Violation? {
        reach(machine)
        let expected = machines[machine].applied + 1
        machines[machine].applied = index
        if index == expected { return nil }
        return Violation(Self.name, "\(name) applied index \(index), expected \(expected)")
    }

    /// Records that a snapshot replaced the state.
    mutating func installed(_ machine: Int, at index: LogIndex) {
        persisted(machine, upTo: index)
        machines[machine].applied = max(machines[machine].applied, index)
    }

    mutating func persisted(_ machine: Int, upTo index: LogIndex) {
        reach(machine)
        machines[machine].durable = max(machines[machine].durable, index)
    }
}
