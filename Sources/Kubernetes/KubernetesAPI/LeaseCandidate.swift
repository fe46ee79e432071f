package import ClusterAPI

/// The decisions of a leader election, without clocks or I/O.
///
/// `now` is a reading of a local monotonic clock. The times in a Lease come from other machines,
/// so it expires when this candidate has seen no change to it for its duration.
package struct LeaseCandidate: Sendable {
    package struct Timing: Sendable {
        /// How long other candidates wait after the last renewal.
        package var leaseSeconds: Int64 = 15
        /// How long the leader acts after sending a renewal; shorter than the lease.
        package var renewDeadline = Duration.seconds(10)
        package var retryPeriod = Duration.seconds(2)

        package init() {}
    }

    private let identity: String
    private let timing: Timing
    /// The last spec read. It outlasts a deleted Lease, whose holder may still be acting.
    private var observed = Object.null
    private var wasAbsent = false
    private var changedAt = Duration.zero
    /// The end of this candidate's leadership; nil before it has led.
    private var deadline: Duration?

    package init(identity: String, timing: Timing = Timing()) {
        self.identity = identity
        self.timing = timing
    }

    /// Whether this candidate's only term has begun, and possibly ended.
    var wasElected: Bool { deadline != nil }

    /// How much longer this candidate may act as the leader; zero if it does not lead.
    package func remaining(at now: Duration) -> Duration {
        guard let deadline, now < deadline else { return .zero }
        return deadline - now
    }

    /// Takes the spec just read, or nil if there is no Lease. Returns the spec to write, or nil
    /// while another candidate holds the Lease.
    package mutating func observe(_ spec: Object?, now: Duration, time: Timestamp) -> Object? {
        let isAbsent = spec == nil
        let current: Object = spec ?? observed
        if current != observed || isAbsent != wasAbsent { changedAt = now }
        observed = current
        wasAbsent = isAbsent

        let holder = current["holderIdentity"].stringValue ?? ""
        var next = current
        if holder != identity {
            if !holder.isEmpty, !isAbsent { resign(at: now) }
            let seconds: Int64 = current["leaseDurationSeconds"].intValue ?? timing.leaseSeconds
            let hasExpired = now - changedAt >= Duration.seconds(seconds)
            guard holder.isEmpty || hasExpired || remaining(at: now) > .zero else { return nil }
            let transitions: Int64 = current["leaseTransitions"].intValue ?? -1
            next["holderIdentity"] = .string(identity)
            next["acquireTime"] = .microTime(time)
            next["leaseTransitions"] = .integer(transitions + 1)
        }
        next["leaseDurationSeconds"] = .integer(timing.leaseSeconds)
        next["renewTime"] = .microTime(time)
        return next
    }

    /// Records a successful write. Leadership counts from when the write was sent, and never
    /// resumes once it has ended.
    package mutating func confirm(sentAt: Duration, now: Duration) {
        if let deadline, now >= deadline { return }
        deadline = sentAt + timing.renewDeadline
    }

    /// Ends this candidate's leadership, if it leads.
    package mutating func resign(at now: Duration) {
        if remaining(at: now) > .zero { deadline = now }
    }
}

extension Object {
    /// A `MicroTime`, which the API server accepts only with exactly six fractional digits.
    package static func microTime(_ time: Timestamp) -> Object {
        let whole = Timestamp(seconds: time.seconds).description.dropLast()
        let fraction = String(1_000_000 + time.nanoseconds / 1000).dropFirst()
        return .string("\(whole).\(fraction)Z")
    }
}
