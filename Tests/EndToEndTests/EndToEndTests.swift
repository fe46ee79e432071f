import TestKit
import Testing

/// The built programs, driven from outside. A few tests at a time, each with ports and a
/// state directory of its own.
@Suite(Turns(), .compactMapIssues(Variant.name)) struct EndToEndTests {}

/// Plays a scenario with each of `variants` at the same time, as most of it is waiting. Whatever
/// fails says with which. Those that need what is not installed are left out, and say so.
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

/// False: something is missing for it.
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

/// What of several variants the present task plays.
private enum Variant {
    @TaskLocal static var current: String?

    @Sendable static func name(_ issue: Issue) -> Issue? {
        var issue = issue
        // It is asked for each suite that the test is in.
        if let current, !issue.comments.contains("with \(current)") {
            issue.comments.append("with \(current)")
        }
        return issue
    }
}
