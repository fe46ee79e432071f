import TestKit
import Testing

/// The built programs, driven from outside. Some scenarios have fixed ports, so one process runs
/// one at a time. `.ci/scenarios` runs several processes, each in its own network namespace.
@Suite(.serialized, .compactMapIssues(Variant.name)) struct EndToEndTests {}

/// Runs a scenario with all `variants` concurrently, since it mostly waits. A failure names its
/// variant. Variants whose tools are not installed are skipped with a message.
func sideBySide<Each: Sendable>(
    _ variants: [Each],
    _ scenario: @escaping @Sendable (Each) async throws -> Void
) async throws {
    let wasPlayed = await withTaskGroup(of: Bool.self) { group in
        for variant in variants {
            group.addTask {
                await Variant.$current.withValue("\(variant)") {
                    await TestPart.$isOneOfMany.withValue(true) { await play(variant, scenario) }
                }
            }
        }
        return await group.reduce(false) { $0 || $1 }
    }
    if !wasPlayed { try skip("nothing of this test can be played") }
}

/// Returns false if the variant was skipped for a missing tool.
private func play<Each>(
    _ variant: Each,
    _ scenario: (Each) async throws -> Void
) async -> Bool {
    do {
        try await scenario(variant)
    } catch is SkippedPart {
        return false
    } catch {
        Issue.record(error)
    }
    return true
}

/// The variant that the current task runs.
private enum Variant {
    @TaskLocal static var current: String?

    @Sendable static func name(_ issue: Issue) -> Issue? {
        var issue = issue
        // This runs once for each enclosing suite, so avoid duplicate comments.
        if let current, !issue.comments.contains("with \(current)") {
            issue.comments.append("with \(current)")
        }
        return issue
    }
}
