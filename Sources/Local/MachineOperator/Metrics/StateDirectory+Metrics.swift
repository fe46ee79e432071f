import Controller
import Logging
import Machine
import OperatorMetrics
import SystemClock

extension StateDirectory {
    /// The metrics of a running operator.
    func metrics(_ current: OperatorReport, logger: Logger) throws(OperatorError) -> String {
        let clusters = try resources { name, error in
            logger.warning("cannot collect metrics for \(name)", metadata: ["error": "\(error)"])
        }
        return ClusterMetrics.text(
            of: clusters.map { current.updating($0) },
            rejectedFiles: current.rejections.map { $0.file },
            at: wallNow(),
            isManaged: true
        )
    }
}
