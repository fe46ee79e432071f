package enum Release {
    /// `.ci/generate-manifests` copies it into the chart.
    package static let current = "0.3.0"
}
