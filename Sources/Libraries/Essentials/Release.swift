package enum Release {
    /// `.ci/packaging/generate-manifests` copies it into the chart.
    package static let current = "0.6.0"
}
