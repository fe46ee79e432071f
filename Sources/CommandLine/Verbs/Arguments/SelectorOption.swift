package import ArgumentParser
package import ClusterAPI

/// `-l`, for commands that select by label.
package struct SelectorOption: ParsableArguments {
    package init() {}

    @Option(
        name: [.customShort("l"), .customLong("selector")],
        help: ArgumentHelp(
            "Select by label, such as tier=gold, tier!=gold, 'env in (a,b)' or '!legacy'.",
            discussion: "Requirements that are separated by commas must all hold.",
            valueName: "selector"
        )
    )
    package var text: String?

    package func validate() throws {
        _ = try selector
    }

    package var selector: LabelSelector? {
        get throws {
            guard let text else { return nil }
            do throws(ValueError) {
                return try LabelSelector(text)
            } catch {
                throw ValidationError("--selector: expected \(error.expected), found \"\(text)\"")
            }
        }
    }
}
