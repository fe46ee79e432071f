import Adapters
import Backup
import ClusterModel
import DiskIO
import EtcdProto

/// Files that detect a reverted cluster while its store is unreachable. All may be lost without
/// harm:
///
///     <timeline>.tail        LogTail
///     <timeline>.reverted    which store has other changes for the same revisions
///     <timeline>.witness     a saved key that an external etcd still had (`CreationCheck`)
///     divergence.json        why an external etcd needs a new timeline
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

    /// The evidence of a revert; nil unless a store has contradicted the queue or the other store.
    func revert(of timelineName: String) -> String? {
        let bytes = try? disk.read("\(path)/\(timelineName).reverted", maxSize: 1 << 16)
        return bytes.map { String(decoding: $0, as: UTF8.self) }
    }

    var divergence: BackupObservation.Divergence? {
        try? StateFile.load(BackupObservation.Divergence.self, at: divergencePath, on: disk)
    }

    func note(_ divergence: BackupObservation.Divergence) throws(DiskError) {
        try disk.createDirectory(path)
        try disk.replace(divergencePath, with: StateFile.encode(divergence))
    }

    private var divergencePath: String { path + "/divergence.json" }

    /// Records that a store has other changes than this segment, and returns the evidence.
    func noteRevert(shownBy segment: DeltaObject, in place: String) throws(DiskError) -> String {
        let evidence =
            "\(place) has other changes for revisions \(segment.first) to \(segment.last)"
        try disk.createDirectory(path)
        try disk.replace("\(path)/\(segment.timelineName).reverted", with: Array(evidence.utf8))
        return evidence
    }
}
