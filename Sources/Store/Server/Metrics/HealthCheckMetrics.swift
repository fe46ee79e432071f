import Prometheus

/// The results of the checks behind `/livez` and `/readyz`.
final class HealthCheckMetrics {
    private struct Results {
        var successes = 0
        var errors = 0
        var hasPassed = false
    }

    /// By the check's name and the probe's.
    private var results: [[String]: Results] = [:]

    func note(_ check: String, of probe: String, hasPassed: Bool) {
        var own = results[[check, probe]] ?? Results()
        if hasPassed { own.successes += 1 } else { own.errors += 1 }
        own.hasPassed = hasPassed
        results[[check, probe]] = own
    }

    func export(to out: inout Exposition) {
        let sorted = results.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        out.begin("etcd_server_healthcheck", .gauge, "Whether the check passed when it last ran.")
        for (key, own) in sorted {
            out.add(own.hasPassed ? 1 : 0, [("name", key[0]), ("type", key[1])])
        }
        out.begin("etcd_server_healthchecks_total", .counter, "Checks, by their result.")
        for (key, own) in sorted {
            for (status, count) in [("success", own.successes), ("error", own.errors)] {
                out.add(count, [("name", key[0]), ("status", status), ("type", key[1])])
            }
        }
    }
}
