import DiskIO
import Libc
package import OperatorMetrics
import ProcessesAndFiles

package struct OperatorConfiguration: Hashable, Sendable {
    /// The directory for all persistent state. It is created if it does not exist.
    package var stateDirectory: String
    /// Files and directories with specs. Relative paths are resolved against the working directory.
    package var specPaths: [String]
    /// The embedded member's binary; nil for the `etcd-member` next to this executable.
    package var memberBinary: String?
    /// Stop all members when the operator exits, instead of leaving them serving.
    package var stopOnExit: Bool
    /// The address on which to serve Prometheus metrics; nil to serve none.
    package var metricsAddress: MetricsAddress?
    /// Also serve the status page at `metricsAddress`.
    package var servesStatusPage = false

    package init(
        stateDirectory: String,
        specPaths: [String],
        memberBinary: String? = nil,
        stopOnExit: Bool = false
    ) {
        self.stateDirectory = stateDirectory
        self.specPaths = specPaths
        self.memberBinary = memberBinary
        self.stopOnExit = stopOnExit
    }

    /// `/var/lib/etcd-operator` for root. For other users, `etcd-operator` in `$XDG_STATE_HOME` or
    /// else in `~/.local/state`.
    package static var defaultStateDirectory: String {
        if effectiveUser() == 0 || Sudo.isActive { return StateDirectory.servicePath }
        if let state = environment("XDG_STATE_HOME"), state.hasPrefix("/") {
            return "\(state)/etcd-operator"
        }
        return "\(environment("HOME") ?? "/root")/.local/state/etcd-operator"
    }
}
