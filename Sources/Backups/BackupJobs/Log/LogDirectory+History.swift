import Adapters
import Backup
import DiskIO
import EtcdProto

/// Files that detect a reverted cluster while its store is unreachable. Both may be lost without
/// harm:
///
///     <timeline>.tail        LogTail
///     <timeline>.reverted    why queued segments were dropped
extension LogDirectory {
    /// The saved tail; empty if it cannot be read.
    func tail(of timelineName: String) -> LogTail {
        (try? StateFile.load(LogTail.self, at: "\(path)/\(timelineName).tail", on: disk))
            ?? LogTail()
    }

    func extendTail(of timelineName: String, with delta: Delta) throws(DiskError) {
        var next = tail(of: timelineName)
        next.append(delta)
        try disk.replace(
            "\(path)/\(timelineName).tail",
            with: StateFile.encode(next),
            isDurable: false
        )
    }

    /// The evidence of a revert; nil unless a store has contradicted the queue.
    func revert(of timelineName: String) -> String? {
        let bytes = try? disk.read("\(path)/\(timelineName).reverted", maxSize: 1 << 16)
        return bytes.map { String(decoding: $0, as: UTF8.self) }
    }

    func noteRevert(of timelineName: String, _ evidence: String) throws(DiskError) {
        try disk.replace("\(path)/\(timelineName).reverted", with: Array(evidence.utf8))
    }
}
