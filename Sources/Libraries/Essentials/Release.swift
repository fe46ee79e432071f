package enum Release {
    /// `.ci/generate` copies it into the chart.
    package static let current = "0.7.0"
}
