package import ArgumentParser
package import ClusterAPI

/// `--since`, for commands that show log lines or events.
package struct SinceOption: ParsableArguments {
    package init() {}

    @Option(
        help: ArgumentHelp(
            "Only show entries since this long ago (10m), or since this time (2026-11-22T10:15Z).",
            valueName: "time"
        ),
        transform: { Start(text: $0, time: try timeArgument($0)) }
    )
    package var since: Start?

    package struct Start: Sendable {
        let text: String
        let time: Timestamp
    }

    /// A duration as typed, so that another machine applies it to its own clock. A time in RFC
    /// 3339, which a work Pod of any release reads.
    package var text: String? {
        guard let since else { return nil }
        return since.text.contains(":") ? since.time.description : since.text
    }

    /// The earliest time to show; nil without `--since`.
    package var start: Timestamp? { since?.time }
}

package func duration(_ text: String, option: String) throws -> Duration {
    do throws(ValueError) {
        return try Duration(parsing: text)
    } catch {
        throw ValidationError("\(option): expected \(error.expected), found \"\(text)\"")
    }
}
