import ArgumentParser
import OperatorMetrics

/// `--status-page`, for the commands that run an operator.
struct StatusPageOption: ParsableArguments {
    @Flag(help: "Also serve a read-only status page at /status on the metrics address.")
    var statusPage = false

    func check(_ address: MetricsAddress?) throws {
        guard statusPage, address == nil else { return }
        throw ValidationError("--status-page needs --metrics-address, such as 127.0.0.1:9379")
    }
}
