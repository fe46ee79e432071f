import Adapters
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

    package init(json: [UInt8]) throws(OperatorError) {
        do {
            self = try JSON.decode(TraceReport.self, from: json)
        } catch {
            throw OperatorError(.control, "cannot decode the report of a volume: \(error)")
        }
    }

    private struct WithoutTrace: Encodable {
        let epoch: UInt64
        let revision: UInt64?
        let isRunning: Bool
    }

    /// - Parameter copy: The JSON of `trace.copy`, which the agent passes on without decoding it.
    package func json(withCopy copy: [UInt8]?) -> [UInt8] {
        var identity = JSON.encode(trace, pretty: false)
        if let copy { identity = JSON.adding("copy", copy, to: identity) }
        let rest = WithoutTrace(epoch: epoch, revision: revision, isRunning: isRunning)
        return JSON.adding("trace", identity, to: JSON.encode(rest, pretty: false))
    }
}
