import Keyspace
import Member
import SimulationKit

/// Simulates `ClientGate`, which every client's request passes.
extension World {
    static let admissionChecker = "members catch up before they serve"
    static let sentAway = EtcdError(code: 14, message: "there is no connection available")

    /// Calls back with nil once the machine's member serves the call, or with its refusal.
    func admit(_ call: CallClass, on index: Int, _ done: @escaping (EtcdError?) -> Void) {
        switch admission(of: call, on: index) {
        case .serve: done(nil)
        case .wait:
            stage.plan(in: 10_000) { [unowned self, weak member = machines[index].member] in
                let machine = machines[index]
                guard let member, member === machine.member, !machine.isReopening,
                    !stage.isPaused(index)
                else { return done(Self.sentAway) }
                admit(call, on: index, done)
            }
        case .refuseAsLearner: done(.notSupportedForLearner)
        case .sendAway, .refuseWithoutLeader, nil:
            // The delay is the client's backoff.
            stage.plan(in: 25_000) { done(Self.sentAway) }
        }
    }

    /// Nil if no member runs. A member that serves must have every revision that a client saw
    /// before its process started.
    func admission(of call: CallClass, on index: Int) -> Admission? {
        let machine = machines[index]
        guard let member = machine.member else { return nil }
        var admission = member.admission(of: call)
        if !member.hasCaughtUp {
            stage.count(.callBeforeCatchUp)
            if options.bugs.contains(.servesAtOnce) { admission = .serve }
        }
        if admission == .serve, member.keyspace.revision < machine.revisionAtStart {
            stage.report(
                Self.admissionChecker,
                "\(machine.name) serves at revision \(member.keyspace.revision), but"
                    + " \(machine.revisionAtStart) was acknowledged before it started"
            )
        }
        return admission
    }

    /// Tries a serializable read until the member serves it, with growing pauses.
    func readUntilServed(on index: Int, pause: Int = 1_000) {
        guard admission(of: .serializableRead, on: index) != .serve else { return }
        stage.plan(for: index, in: pause) { [unowned self] in
            readUntilServed(on: index, pause: min(2 * pause, 50_000))
        }
    }
}
