import ClusterAPI
import ClusterModel
import Rules
import Testing

extension Orders {
    /// The rollout of this edit has begun.
    static func rollingOut(program: String = "old", _ edit: (inout ClusterSpec) -> Void)
        -> Observation
    {
        var seen = pods()
        edit(&seen.spec)
        let spec = seen.spec
        return seen.with { record in
            record.accepted.spec = spec
            let hash = program == "old" ? "1" : "2"
            record.beginRollout(to: record.accepted, program: program, sha256: hash, trustHash: nil)
        }.verified
    }
}

/// An edit or a restore takes effect despite earlier failures.
@Suite struct CorrectionTests {
    /// The last member has been given the rollout's configuration.
    private func updating(_ seen: Observation, hasStarted: Bool) -> Observation {
        seen.with { record in
            record.members[2].next = record.wantedLaunch(of: record.members[2])
            if hasStarted { record.members[2].takeNextLaunch() }
        }
    }

    @Test func `a member whose new Pod is never ready is rolled back`() {
        let seen = updating(Orders.rollingOut { $0.pod.labels = ["new": "pod"] }, hasStarted: true)
            .with(2) { $0.receivesClients = false }
        let young = seen.with(2) { $0.servingSince = seen.now.monotonic - .seconds(60) }
        #expect(plan(young).waitingFor == "orders-2 to receive clients")
        let failing = plan(young.with(2) { $0.podFault = "container exporter failed" })
        #expect(failing.steps.map(\.kind) == ["RollBackMember"])
        #expect(failing.reason.contains("exporter"))

        var corrected = young
        corrected.spec.pod.labels = ["another": "pod"]
        let spec = corrected.spec
        corrected = corrected.with { record in
            record.accepted.spec = spec
            record.beginRollout(to: record.accepted, program: "old", sha256: "1", trustHash: nil)
        }
        #expect(plan(corrected).steps == [.update(member: "orders-2")])
    }

    /// A known violation. The member was created with the failing sidecar, so its Pod is not new.
    @Test func `a corrected member whose Pod is never ready ends the wait of its rollout`() {
        let seen = updating(Orders.rollingOut { $0.settings.snapshotCount = 77 }, hasStarted: true)
            .with(record: { $0.members[2].correctedGeneration = 1 })
        let stuck = seen.with(2) {
            ($0.receivesClients, $0.podFault) = (false, "container exporter failed")
            $0.servingSince = seen.now.monotonic - .seconds(3600)
        }
        withKnownIssue("if it is fixed, remove it from Trust.md") {
            #expect(plan(stuck).waitingFor != "orders-2 to receive clients")
        }
    }

    @Test func `a rollout stops no member while the API server rejects the updated Pod spec`() {
        var seen = Orders.rollingOut { $0.pod.labels = ["new": "pod"] }
        #expect(plan(seen).steps == [.update(member: "orders-2")])
        seen.successorRefusal = UnavailableReason("failed calling webhook", isTransient: true)
        #expect(plan(seen).steps.isEmpty)
        seen.successorRefusal = UnavailableReason("violates PodSecurity", isTransient: false)
        #expect(plan(seen).steps.isEmpty)
        let wait = plan(seen).waits(seen).first { $0.cause.reason == .rolloutHeld }
        #expect(wait?.deadline == Duration.seconds(180))
        #expect(wait?.remedy == Remedy.admitPod)
        let found = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(found.condition(.ready)?.message.contains("violates PodSecurity") == true)
        #expect(found.condition(.stalled)?.status == .false)
    }

    @Test func `new members and members whose Pod cannot run get a rollout's image at once`() {
        let seen = Orders.rollingOut(program: "new") { $0.image = "new" }
        let down = seen.unreachable(1, for: .seconds(60), cause: .podCannotRun)
        #expect(plan(down).steps == [.reconfigure(member: "orders-1", keepsEngine: true)])
        #expect(seen.view.joinsWithRollout)
    }

    @Test func `an update that has not started is rolled back as soon as the spec changes`() {
        var seen = updating(Orders.rollingOut { $0.pod.labels = ["new": "pod"] }, hasStarted: false)
            .unreachable(2, for: .seconds(1), isTransient: true, awaits: .volume)
        #expect(plan(seen).steps.isEmpty)
        seen.spec.pod.labels = [:]
        #expect(plan(seen).steps.map(\.kind) == ["RollBackMember"])
    }

    @Test func `a member whose new Pod never starts is rolled back, and not replaced`() {
        let begun = Orders.rollingOut { $0.pod.labels = ["new": "pod"] }
        let limit = begun.spec.healing.nodeTimeout + begun.spec.healing.replaceAfter
        let stuck = updating(begun, hasStarted: false)
            .unreachable(2, for: limit, isTransient: true, awaits: .volume)
        #expect(plan(stuck).steps.map(\.kind) == ["RollBackMember"])
        let returning = stuck.with(record: { $0.rollBack($0.members[2], why: "it did not start") })
            .with(2) { $0.rolledBackAt = Orders.now.monotonic }
        #expect(plan(returning).steps.isEmpty)
    }

    @Test func `members on deleted PVCs are replaced, by adding a new member first`() {
        var seen = Orders.pods()
        for index in 0..<3 {
            seen = seen.with(index) { member in
                member.directory = .gone
                member.claim = PVCObservation(name: "claim-\(index)", classes: [], isDeleted: true)
            }
        }
        let next = plan(seen.verified)
        #expect(next.steps == [.allocateMember])
        #expect(next.notes.contains { $0.message.contains("PVC claim-1 was deleted") })
    }

    @Test func `a storage class mismatch replaces members only if a spec edit caused it`() {
        var seen = Orders.pods().verified.with(0) { member in
            member.claim = PVCObservation(name: "claim-0", classes: ["slow"], isDeleted: false)
        }
        seen.spec.storage.storageClassName = "fast"
        seen = seen.with { $0.defaults.movesVolumes = false }
        var edited = seen.known.accepted
        edited.spec = seen.spec
        #expect(plan(seen.with { $0.accept(edited) }).steps == [.allocateMember])

        let upgraded = seen.with { $0.accepted = edited }
        let next = plan(upgraded)
        let warnings = status(of: upgraded, plan: next, failure: nil, previous: nil).warnings
        #expect(next.steps.isEmpty && warnings?.first?.contains("claim-0") == true)
    }

    @Test func `a member whose volume cannot be expanded gets a successor first`() {
        var seen = Orders.pods().verified
        seen.undersizedMembers = ["orders-1"]
        #expect(plan(seen).steps == [.allocateMember])
    }

    @Test func `a new member whose Pod is unschedulable does not block a restore`() {
        var seen = Orders.joining().unreachable(3, for: .seconds(20), awaits: .node)
        seen.memberList?.entries.removeLast()
        var restore = ClusterSpec.Restore()
        (restore.id, restore.backup) = ("back", "latest")
        (seen.spec.restore, seen.spec.replicas) = (restore, 4)
        guard case .markForRemoval(let name, let departure)? = plan(seen).steps.first else {
            Issue.record("\(plan(seen))")
            return
        }
        seen = seen.with { record in
            record.update(name) { $0.departure = departure }
            record.forget(name)
        }
        seen.members.removeLast()
        #expect(name == "orders-3" && !plan(seen).steps.contains(.allocateMember))
    }

    @Test func `a new member whose Pod is unschedulable does not block a recovery`() {
        var seen = Orders.joining().unreachable(3, for: .seconds(20), cause: .podCannotRun)
            .lost(1).lost(2)
        seen.memberList = nil
        #expect(plan(seen).steps == [.trash(member: "orders-3")])
    }

    @Test func `a bootstrap is retried after a power loss if no member had written data`() {
        let seen = Orders.cluster(Orders.record(.bootstrapping), directory: .empty, running: false)
        #expect(plan(seen).steps.map(\.kind) == Array(repeating: "ResetFailedStart", count: 3))
        let written = seen.with { $0.members[0].hasLog = true }
        #expect(plan(written).blockedBy == .bootstrapRefused)
    }
}
