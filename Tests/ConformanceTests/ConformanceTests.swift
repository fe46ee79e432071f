import TestKit
import Testing

/// etcd-member and upstream etcd respond identically to the same calls, field by field, except as
/// Compatibility.md lists.
///
/// The responses of etcd 3.5.1, 3.6 and 3.7 are recorded, so the tests also run where no etcd is
/// installed. `UPDATE_TESTDATA=1` records them again; a difference needs its `differs` line first.
@Suite(.serialized, .timeLimit(.minutes(5)))
struct ConformanceTests {
    @Test(arguments: Contender.conforming, Group.all)
    func `etcd-member and each etcd release give the recorded responses in every scenario`(
        contender: Contender,
        group: Group
    )
        async throws
    {
        if contender.isOptional, contender.program == nil {
            return try skip(
                "ETCD_RELEASES does not name a directory with \(contender.rawValue)/etcd"
            )
        }
        try require(contender.testDescription, isThere: contender.program != nil)
        let scenarios = try group.scenarios()
        let start = ContinuousClock.now
        let answers = try await answers(of: contender, to: scenarios)
        let time = ContinuousClock.now - start
        print("\(contender.testDescription) \(group.name): \(scenarios.count) in \(time)")
        if contender.isOptional, environment("UPDATE_TESTDATA") != nil {
            let before = Array(contender.newerReleases.dropLast())
            let changed = zip(scenarios, answers).filter { !$0.recorded(after: before).expects($1) }
            return try ReleaseRecording(of: contender, group).write(changed.map { ($0.name, $1) })
        }
        var updates: [String: [Int: String]] = [:]
        for (scenario, answer) in zip(scenarios, answers) {
            let expected = scenario.expected(of: contender)
            let isOwn = contender == .v3_5 || scenario.differences[contender.rawValue] != nil
            if isOwn { updates[scenario.script.path, default: [:]][expected.command.line] = answer }
            if isOwn && environment("UPDATE_TESTDATA") != nil { continue }
            if !expected.expects(answer) {
                report(scenario, expected, "\(contender.testDescription) answers", answer)
            }
        }
        for (path, lines) in updates where environment("UPDATE_TESTDATA") != nil {
            try Script(path: path).rewrite(lines)
        }
    }

    private func report(
        _ scenario: Scenario,
        _ expected: Script.Exchange,
        _ what: String,
        _ answer: String
    ) {
        Issue.record(
            """
            \(scenario.script.path):\(expected.command.line): \(scenario.name)
            \(scenario.calls.joined(separator: "\n"))
            expected:
            \(expected.expected.joined(separator: "\n"))
            \(what):
            \(answer)
            """
        )
    }

    /// The transcripts of all scenarios, in order. Scenarios that share a server run sequentially.
    /// The others run concurrently with them, a few at a time.
    private func answers(of contender: Contender, to scenarios: [Scenario]) async throws
        -> [String]
    {
        var answers = [String](repeating: "", count: scenarios.count)
        try await withThrowingTaskGroup(of: [(Int, String)].self) { group in
            let numbered = Array(scenarios.enumerated())
            let shared = numbered.filter { !$0.element.isAlone }
            if !shared.isEmpty {
                group.addTask {
                    let server = try await LoneServer(contender)
                    var answers: [(Int, String)] = []
                    for (number, scenario) in shared {
                        answers.append(
                            (number, try await Conversation.perform(scenario, on: server))
                        )
                    }
                    try await server.stop()
                    return answers
                }
            }
            var running = 0
            for (number, scenario) in numbered where scenario.isAlone {
                if running >= 4, let done = try await group.next() {
                    for (number, answer) in done { answers[number] = answer }
                    running -= 1
                }
                running += 1
                group.addTask {
                    let server = try await LoneServer(contender, flags: scenario.flags)
                    let answer = try await Conversation.perform(scenario, on: server)
                    try await server.stop()
                    return [(number, answer)]
                }
            }
            for try await done in group {
                for (number, answer) in done { answers[number] = answer }
            }
        }
        return answers
    }

    @Test func `there are at least 250 scenarios, and their names are unique`() throws {
        let names = try Group.all.flatMap { try $0.scenarios() }.map(\.name)
        #expect(names.count >= 250)
        #expect(Set(names).count == names.count, "\(repeated(names))")
    }

    private func repeated(_ names: [String]) -> [String] {
        Dictionary(grouping: names) { $0 }.filter { $0.value.count > 1 }.keys.sorted()
    }

    @Test
    func `each declared deviation from etcd differs from etcd's response and is documented`() throws
    {
        let path = "\(repositoryRoot())/Sources/Documentation/Compatibility.md"
        let article = String(decoding: try readFile(path), as: UTF8.self)
        for scenario in try Group.all.flatMap({ try $0.scenarios() }) {
            for (contender, exchange) in scenario.differences {
                let releases = Contender(rawValue: contender)?.newerReleases ?? []
                let recorded = scenario.recorded(after: releases).expected
                let same = exchange.expects(recorded.joined(separator: "\n"))
                #expect(!same, "\(scenario.name): \(contender) does not differ")
                #expect(article.contains("`\(scenario.name)`"), "\(scenario.name) is not explained")
            }
        }
    }
}
