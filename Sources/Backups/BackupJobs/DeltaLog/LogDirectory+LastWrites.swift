import Adapters
import Backup
import ClusterAPI
import ClusterModel
package import Controller
import Cryptography
import DiskIO
import Encoding
import EtcdProto
import ProcessesAndFiles
import SwiftProtobuf

extension LogDirectory {
    /// Queues the changes that were read from a stopped member, and deletes their file. The caller
    /// holds the lock.
    ///
    /// - Throws: `.refused` if they cannot continue the delta log.
    func queue(
        _ writes: LastWrites,
        of record: ClusterRecord,
        in cluster: ClusterDirectory
    ) throws(OperatorError) {
        guard let file = writes.file, observation(of: record).isAstray != true else { return }
        let path = "\(cluster.path)/\(file.path)"
        let bytes = try onDisk { () throws(DiskError) -> [UInt8]? in
            // An earlier attempt has queued them.
            if try disk.status(path) == nil { return nil }
            return try disk.read(path, maxSize: 64 << 20)
        }
        guard let bytes else { return }
        let digest = hexadecimal(SHA256.hash(data: bytes))
        guard (file.sha256 ?? digest) == digest, let tail = try? Delta(serializedBytes: bytes),
            let end = writes.end, tail.last == end.revision
        else { throw OperatorError(.refused, "the copy of the last writes is damaged", at: path) }
        let writer = try DeltaWriter(record, cluster, self)
        if let evidence = try writer.history.revert(shownBy: tail, of: record) {
            try writer.recordDivergence()
            throw OperatorError(reverted: record, evidence)
        }
        let compacted = DeltaBuilder.Discontinuity.compacted(writer.starts[0])
        guard let start = writer.starts.first(where: { $0 >= tail.first }) else {
            throw OperatorError(.refused, compacted.description)
        }
        if start != writer.starts[0] { writer.begin(at: start, after: compacted) }
        var builder = try Self.builder(of: tail, from: start, record)
        if let sample = writer.sample(before: start) { builder.add(sample) }
        var moment = Moment()
        moment.revision = tail.last
        moment.begun = writes.time.milliseconds
        moment.ended = writes.time.milliseconds
        builder.add(moment)
        while var delta = builder.cut() {
            delta.authRevision = writer.unknownAuthRevision == 0 ? 0 : end.authRevision
            try writer.add(delta, isOnlyCopy: true)
        }
        try writer.tell()
        try onDisk { () throws(DiskError) in try disk.remove(path) }
    }

    /// The changes pass the same checks as those of a watch.
    private static func builder(
        of tail: Delta,
        from start: Int64,
        _ record: ClusterRecord
    ) throws(OperatorError) -> DeltaBuilder {
        var response = WatchResponse()
        response.header.clusterID = UInt64(record.clusterID, radix: 16) ?? 0
        response.events = tail.events.filter { $0.kv.modRevision >= start }
        var builder = DeltaBuilder(of: response.header.clusterID, from: start)
        do throws(DeltaBuilder.Discontinuity) {
            try builder.add(response)
        } catch {
            throw OperatorError(.refused, error.description)
        }
        for term in tail.leases { builder.add(term) }
        for lease in builder.unknownLeases {
            var term = LeaseTerm()
            term.id = lease
            term.ttl = DeltaSession.endedLeaseTTL
            builder.add(term)
        }
        return builder
    }
}

extension BackupDirectory {
    private var lastFlushFile: String { path + "/last-flush" }

    var wantsLastFlush: Bool { (try? disk.status(lastFlushFile)) != nil }

    /// Asks the delta log writer to store the cluster's current changes and exit, or cancels that
    /// request.
    package func requestLastFlush(_ isWanted: Bool) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            guard try disk.status(path) != nil else { return }
            guard isWanted else { return try disk.removeAll(lastFlushFile) }
            try disk.replace(lastFlushFile, with: [], isDurable: false)
        }
    }

    /// Asks for that flush, and waits until the writer has exited. After the limit, the request
    /// stands.
    package func endDeltaLog(within limit: Duration) async throws(OperatorError) {
        try requestLastFlush(true)
        let deadline = host.clocks.monotonicNow() + limit
        while LogDirectory(of: self).place.underWay() != nil {
            guard host.clocks.monotonicNow() < deadline else {
                throw OperatorError(
                    .store,
                    "continuous backup has not ended, because it cannot save the last changes",
                    remedy: "check that the etcd and the store respond"
                )
            }
            await host.sleep(.milliseconds(100), nil)
        }
        try requestLastFlush(false)
    }
}
