import DiskIO
import Logging
import Member
import NIOCore
import NIOPosix
import Storage

/// The disk accesses for the part of the log that is only in the WAL.
extension MemberLoop {
    func readLog(_ read: WALReader.Read) {
        let (reader, asker) = (replica.logReader, member)
        let work: @Sendable () -> Result<WALReader.Page, WALError> = {
            Result { () throws(WALError) in try reader.perform(read) }
        }
        // The pool fails a job only when the process exits.
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop, work)
            .assumeIsolated()
            .whenSuccess { result in
                guard !self.isIdle, self.member === asker else { return }
                asker.finishLogRead(read, result)
                self.wake()
            }
    }

    func measureFreeSpace() {
        guard !isMeasuringFreeSpace else { return }
        isMeasuringFreeSpace = true
        let reader = replica.logReader
        let work: @Sendable () throws -> Int64 = { try reader.disk.freeSpace(reader.directory) }
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop, work)
            .assumeIsolated()
            .whenComplete { result in
                self.isMeasuringFreeSpace = false
                guard !self.isIdle else { return }
                switch result {
                case .success(let bytes): self.member.noteFreeSpace(bytes)
                case .failure(let error):
                    self.logger.warning(
                        "failed to measure the WAL's disk; keeping less for slow members",
                        metadata: ["why": "\(error)"]
                    )
                    self.member.noteFreeSpace(0)
                }
            }
    }
}
