package import Controller

/// The response to POST /v1/trace, which needs no record and changes nothing.
package struct TraceReport: Sendable, Codable {
    package let trace: VolumeIdentity
    /// The highest epoch of any command so far.
    package let epoch: UInt64
    /// The record revision of the newest command.
    package let revision: UInt64?
    package let isRunning: Bool

    package init(trace: VolumeIdentity, epoch: UInt64, revision: UInt64?, isRunning: Bool) {
        self.trace = trace
        self.epoch = epoch
        self.revision = revision
        self.isRunning = isRunning
    }
}
