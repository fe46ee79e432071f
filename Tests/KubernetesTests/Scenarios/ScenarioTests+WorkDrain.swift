import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import SwiftProtobuf
import Synchronization
import TestKit
import Testing

extension ScenarioTests {
    @Test(.allScenarios, .kubeLab)
    func `every second is restorable after the work Pod is drained`() async throws {
        try await S3Server.withMoto(on: Self.labAddress) { server in
            try await ScenarioCluster.run("work-drain", access: .secrets) { cluster in
                try await cluster.step("start the delta log") {
                    try await cluster.backUp(to: server)
                    try await cluster.putAndAwaitLog("before")
                }
                let (date, begin) = (Date(), ContinuousClock.now)
                try await cluster.step("move the work Pod") { try await cluster.drainWorkPod() }
                try await cluster.step("resume the delta log") {
                    try await cluster.putAndAwaitLog("after")
                }
                let end = ContinuousClock.now
                try await cluster.putAndAwaitLog("last")

                let writes = try await cluster.acknowledgedWrites()
                try await cluster.step("find every write in the delta log") {
                    let log = try await cluster.plugin(
                        "backup log quickstart key- --prefix -o json"
                    )
                    let logged = Set(log.matches(of: #/"revision":(\d+)/#).map { Int64($0.1) })
                    for write in writes where write.time >= begin && write.time <= end {
                        guard logged.contains(write.revision) else {
                            throw ScenarioFailure("revision \(write.revision) is missing")
                        }
                    }
                }
                try await cluster.step("verify each second") {
                    var second = date.timeIntervalSince1970.rounded(.up)
                    var instant = begin + .seconds(second - date.timeIntervalSince1970)
                    var worst = Duration.zero
                    while instant < end {
                        let time = Date(timeIntervalSince1970: second).ISO8601Format()
                        let lag = try await cluster.verify(time, which: instant, against: writes)
                        worst = max(worst, lag)
                        (second, instant) = (second + 1, instant + .seconds(1))
                    }
                    ScenarioCluster.log("kubernetes: a time lacks at most \(worst) of writes")
                }
            }
        }
    }
}

extension ScenarioCluster {
    fileprivate typealias Write = (revision: Int64, time: ContinuousClock.Instant)

    private func workPod() async throws -> ScenarioPod? {
        try await namespace.pods(Self.selector).first { $0.name == "quickstart-work" }
    }

    /// Evicts this cluster's Pods from the work Pod's node. An operator there stays, because only
    /// a running operator notes the revisions of the pause.
    fileprivate func drainWorkPod() async throws {
        guard let node = try await workPod()?.node else { throw ScenarioFailure("no work Pod") }
        let (namespace, selector) = (namespace, "--pod-selector=\(Self.selector)")
        do {
            let drain = Task {
                try await namespace.kubectl("drain", node, selector, "--timeout=2m")
            }
            defer { drain.cancel() }
            try await pollKubernetes("the work Pod runs on another node", within: .seconds(30)) {
                guard let pod = try await workPod() else { return false }
                return pod.isReady && pod.node != node
            }
            _ = try await drain.value
        } catch {
            try await namespace.kubectl("uncordon", node)
            throw error
        }
        try await namespace.kubectl("uncordon", node)
    }

    /// The writer's, oldest first.
    fileprivate func acknowledgedWrites() async throws -> [Write] {
        let times = writer.times.withLock { $0 }
        var request = RangeRequest()
        request.key = Data("key-".utf8)
        request.rangeEnd = Data("key.".utf8)
        var writes: [Write] = []
        for pair in try await namespace.read(request).kvs {
            guard let time = times[String(decoding: pair.key, as: UTF8.self)] else { continue }
            writes.append((pair.modRevision, time))
        }
        return writes.sorted { $0.revision < $1.revision }
    }

    /// Verifies that a time can be restored, and has no write that began later. Returns how long
    /// before that time the first write that it lacks was acknowledged. The revision is read about
    /// once a second, and commands warn if the last read is over three seconds old.
    fileprivate func verify(
        _ time: String,
        which instant: ContinuousClock.Instant,
        against writes: [Write]
    ) async throws -> Duration {
        let notes = try await ScenarioNamespace.withPlugin { _, path in
            let command = ["kubectl", "etcd-operator", "backup", "verify", "quickstart", time]
            let arguments = [path] + command + ["--namespace=\(namespace.name)"]
            let outcome = try await Program.run("/usr/bin/env", arguments, within: .seconds(120))
            guard outcome.status == 0 else { throw ScenarioFailure("\(time): \(outcome.errors)") }
            return outcome.errors
        }
        guard let match = notes.firstMatch(of: #/resolved to revision (\d+)/#),
            let revision = Int64(match.1), !notes.contains("warning:"),
            let lacking = writes.first(where: { $0.revision > revision })
        else { throw ScenarioFailure("\(time) has no exact revision: \(notes)") }
        // The writer waits for each response, so only one write was in progress at that time.
        let later = writes.count { $0.revision <= revision && $0.time > instant }
        let lag = instant - lacking.time
        guard lag <= .seconds(3), later <= 1 else {
            throw ScenarioFailure(
                "\(time) is revision \(revision), which is \(lag) old and has \(later) later writes"
            )
        }
        return lag
    }
}
