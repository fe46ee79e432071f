import TestKit
import Testing

extension Trait where Self == ConditionTrait {
    /// For a long scenario whose subject the simulator or a shorter scenario also covers.
    static var nightly: Self {
        .enabled(if: environment("NIGHTLY") == "1", "SKIPPED: set NIGHTLY=1, or run .ci/nightly")
    }
}
