import Foundation
import TestKit

/// Edits of the spec. They return when the operator has taken them, so that no later wait is
/// satisfied by the status of the spec before.
extension RunningCluster {
    var specText: String {
        get throws { String(decoding: try readFile(spec), as: UTF8.self) }
    }

    /// Replaces the spec with one that the operator accepts.
    func edit(_ text: String) async throws {
        try await accepting { try saveSpec(text) }
    }

    func edit(replacing old: String, with new: String) async throws {
        try await edit(specText.replacing(old, with: new))
    }

    /// Replaces the spec with one that the operator rejects, and waits for `words` in `describe`.
    func edit(_ text: String, rejectedWith words: String) async throws {
        try saveSpec(text)
        try await eventually("the edit is rejected with: \(words)") {
            try await operatorCommand("describe", "ec/\(Self.name)").output
        } until: {
            $0.contains(words)
        }
    }

    /// Runs a command that edits the spec, such as `scale`, and waits like `edit`.
    @discardableResult
    func accepting<Result>(_ change: () async throws -> Result) async throws -> Result {
        try await awaitAcceptance(in: "\(stateDirectory)/clusters/default/\(Self.name)", of: change)
    }

    /// Replaces the spec without waiting, for when no operator runs or the cluster never started.
    func saveSpec(_ text: String) throws {
        try Data(text.utf8).write(to: URL(fileURLWithPath: spec), options: .atomic)
    }
}

/// Runs `change`, and waits until the record in a cluster's state `directory` has another spec or
/// other metadata, and the status has that generation.
@discardableResult
func awaitAcceptance<Result>(
    in directory: String,
    of change: () async throws -> Result
) async throws -> Result {
    func accepted() throws -> (json: Data, generation: Int) {
        let cluster = try readStatus("\(directory)/cluster.json")["accepted"] as? [String: Any]
        guard let cluster else { throw RunningCluster.Failed("\(directory) has no record") }
        let json = try JSONSerialization.data(withJSONObject: cluster, options: .sortedKeys)
        return (json, (cluster["metadata"] as? [String: Any])?["generation"] as? Int ?? 0)
    }
    let before = try accepted().json
    let result = try await change()
    try await eventually("the operator takes the edit", within: .seconds(60)) {
        let now = try accepted()
        let observed = try readStatus("\(directory)/status.json")["observedGeneration"] as? Int
        return now.json != before && observed == now.generation
    }
    return result
}
