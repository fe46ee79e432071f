package import ClusterAPI
package import ClusterModel
package import Controller

/// An agent's observations. Times are given as ages, since its monotonic clock is not the
/// operator's.
package struct AgentReport: Sendable, Codable {
    /// Acknowledges the exits of a report.
    package struct Cursor: Hashable, Sendable, Codable {
        /// Identifies the agent's process.
        package var agent: String
        /// The number of exits that this process has seen.
        package var exits: Int

        package init(agent: String, exits: Int) {
            self.agent = agent
            self.exits = exits
        }
    }

    package struct Exit: Sendable, Codable {
        package var cause: ExitCause
        package var age: Duration
        package var ranFor: Duration
        package var witnessed: Bool

        package init(cause: ExitCause, age: Duration, ranFor: Duration, witnessed: Bool) {
            self.cause = cause
            self.age = age
            self.ranFor = ranFor
            self.witnessed = witnessed
        }
    }

    package var cursor: Cursor
    /// Nil if the member does not run.
    package var processID: Int32?
    package var runningFor: Duration?
    /// Describes another process that uses the member's data.
    package var foreignProcess: String?
    package var isStopping = false
    package var killedAge: Duration?
    package var volume: VolumeObservation
    /// Nil if it cannot be read.
    package var freeBytes: Int64?
    /// The exits after the request's cursor, oldest first.
    package var exits: [Exit] = []
    /// The total since the process `cursor.agent` started.
    package var slowSyncs = 0
    /// The member's DNS name has resolved to the Pod's IP address.
    package var isNameResolved = false
    /// The highest epoch of any command so far.
    package var epoch: UInt64 = 0
    /// The record revision of the newest command; nil if the volume is not this cluster's.
    package var revision: UInt64?
    package var certificates: CertificateFiles
    /// The release of the agent, and of the `etcd-member` in its image.
    package var reportedRelease: MemberRelease?

    package init(cursor: Cursor, volume: VolumeObservation, certificates: CertificateFiles) {
        self.cursor = cursor
        self.volume = volume
        self.certificates = certificates
    }

    /// - Parameter now: When the report arrived, on the operator's monotonic clock.
    package func process(at now: Duration) -> ProcessObservation {
        var observed = ProcessObservation(state: .none, isStopping: isStopping)
        if let processID {
            observed.state = .running(processID: processID, since: now - (runningFor ?? .zero))
        } else if let foreignProcess {
            observed.state = .foreign(foreignProcess)
        }
        observed.release = reportedRelease
        if let killedAge { observed.killedAt = now - killedAge }
        return observed
    }

    /// - Parameter now: When the report arrived, on the operator's monotonic clock.
    package func memberExits(at now: Duration) -> [MemberExit] {
        exits.map {
            MemberExit(
                cause: $0.cause,
                at: now - $0.age,
                ranFor: $0.ranFor,
                witnessed: $0.witnessed
            )
        }
    }
}
