import Adapters
package import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
import Glibc
package import ProcessesAndFiles

/// Injects faults into one cluster, and measures how its operator recovers from them.
///
/// It only simulates the failure, and leaves the rest to the operator: it starts and deletes
/// nothing.
package struct ChaosRunner {
    private let directory: StateDirectory
    private let cluster: ClusterDirectory
    private let runtime: LocalRuntime

    package init(_ directory: StateDirectory, _ name: ClusterName) throws(OperatorError) {
        self.directory = directory
        cluster = directory.cluster(name)
        runtime = LocalRuntime(root: directory.root, events: try FileEvents())
    }

    package struct Report: Hashable, Sendable, Codable {
        package let scenario: ChaosScenario
        package let members: [String]
        package let at: Timestamp
        /// The time from the fault to the operator's first event or journal entry about these
        /// members.
        package var detected: Duration?
        /// The text of that event or journal entry.
        package var reaction: String?
        /// The time from the fault until all desired members served; nil if the time limit passed
        /// first.
        package var healed: Duration?
    }

    /// Injects a fault, and returns when the cluster is healthy again or `limit` has passed.
    ///
    /// - Parameter tell: Receives the names of the affected members before the fault is injected.
    package func play(
        _ scenario: ChaosScenario,
        within limit: Duration,
        tell: ([String]) -> Void
    ) async throws(OperatorError) -> Report {
        guard let record = try cluster.record(), let status = try cluster.status() else {
            throw OperatorError(.notFound, "cluster \(cluster.name) was never created")
        }
        if let why = scenario.objection(record, status, at: wallNow()) {
            throw OperatorError(.refused, why, at: "\(cluster.name)")
        }
        let voters = Set(record.voters.map(\.name))
        let victims = scenario.victims(among: status.members.filter { voters.contains($0.name) })
        guard !victims.isEmpty else {
            throw OperatorError(.refused, "no member matches the scenario", at: "\(cluster.name)")
        }
        tell(victims.map(\.name))
        let watch = try StateWatch()
        watch.add([cluster.path])
        try runtime.adopt(ifOlderThan: .zero)
        let at = wallNow()
        let beginning = monotonicNow()
        try inject(victims.map(\.name), scenario, at: at)
        var report = Report(scenario: scenario, members: victims.map(\.name), at: at)
        while report.healed == nil, monotonicNow() - beginning < limit, !Task.isCancelled {
            await watch.wait()
            report.healed = try recovery(from: report, victims)
        }
        (report.detected, report.reaction) = try reaction(to: report)
        // Resume a frozen member that the operator has not restarted.
        if scenario == .hangFollower, report.healed == nil {
            for victim in victims { try runtime.signal(cluster.member(victim.name).data, SIGCONT) }
        }
        return report
    }

    /// Removes the data before it sends the signal, because the operator restarts an exited member
    /// at once.
    private func inject(
        _ names: [String],
        _ scenario: ChaosScenario,
        at now: Timestamp
    ) throws(OperatorError) {
        if scenario.losesData {
            for name in names {
                // Inside the member's directory, so that the rename stays on its disk.
                let taken = MemberDirectory.chaosPrefix + now.fileName
                let lost = "\(cluster.member(name).path)/\(taken)"
                try onDisk { () throws(DiskError) in
                    try directory.disk.rename(cluster.member(name).data, to: lost)
                }
            }
        }
        let signal = scenario == .hangFollower ? SIGSTOP : SIGKILL
        for name in names { try runtime.signal(cluster.member(name).data, signal) }
    }

    /// The time from the fault until the cluster was healthy without the affected processes; nil
    /// until then.
    private func recovery(
        from fault: Report,
        _ victims: [MemberStatus]
    ) throws(OperatorError) -> Duration? {
        guard let status = try cluster.status(), status.updated > fault.at,
            status.condition(.ready)?.status == .true,
            status.members.allSatisfy({ $0.health == .healthy }),
            victims.allSatisfy({ victim in
                !status.members.contains {
                    $0.name == victim.name && $0.processID == victim.processID
                }
            })
        else { return nil }
        return status.updated.since(fault.at)
    }

    private func reaction(to fault: Report) throws(OperatorError) -> (Duration?, String?) {
        func isRelated(_ time: Timestamp, _ text: String) -> Bool {
            time >= fault.at && fault.members.contains { text.contains($0) }
        }
        let events = try cluster.events().filter { isRelated($0.time, $0.message) }
            .map { ($0.time, $0.message) }
        let steps = try cluster.journal().filter { isRelated($0.time, "\($0.step) \($0.reason)") }
            .map { ($0.time, "\($0.step): \($0.reason)") }
        guard let first = (events + steps).min(by: { $0.0 < $1.0 }) else { return (nil, nil) }
        return (first.0.since(fault.at), first.1)
    }
}
