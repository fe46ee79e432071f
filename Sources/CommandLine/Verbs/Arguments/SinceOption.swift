import Adapters
package import ArgumentParser
package import ClusterAPI

/// `--since`, for commands that show log lines or events.
package struct SinceOption: ParsableArguments {
    package init() {}

    @Option(
        help: ArgumentHelp(
            "Only show entries newer than this duration, such as 90s, 10m or 2h.",
            valueName: "duration"
        )
    )
    package var since: String?

    package func validate() throws {
        _ = try age
    }

    package var age: Duration? {
        get throws { try since.map { try duration($0, option: "--since") } }
    }

    /// The earliest time to show; nil without `--since`.
    package var start: Timestamp? {
        get throws { try age.map { wallNow().advanced(by: .zero - $0) } }
    }
}

package func duration(_ text: String, option: String) throws -> Duration {
    do throws(ValueError) {
        return try Duration(parsing: text)
    } catch {
        throw ValidationError("\(option): expected \(error.expected), found \"\(text)\"")
    }
}
