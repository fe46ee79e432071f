import ClusterAPI
import ClusterModel

/// Users' commands for one cluster, from their arrival until their response.
struct CommandQueue {
    typealias Response = Result<Void, OperatorError>

    private struct Request {
        let command: ClusterCommand
        let caller: CheckedContinuation<Response, Never>
    }

    private var unsaved: [Request] = []
    /// Saved in the record, but not complete.
    private var saved: [Request] = []

    var count: Int { unsaved.count + saved.count }

    var unsavedCount: Int { unsaved.count }

    var firstUnsaved: ClusterCommand? { unsaved.first?.command }

    /// The oldest request to replace a member. Later ones wait for its response.
    var replacement: ReplacementStatus? {
        for case .replace(let id) in saved.map({ $0.command }) {
            return ReplacementStatus(request: id.description)
        }
        return nil
    }

    mutating func add(_ command: ClusterCommand, _ caller: CheckedContinuation<Response, Never>) {
        unsaved.append(Request(command: command, caller: caller))
    }

    mutating func markFirstSaved() {
        saved.append(unsaved.removeFirst())
    }

    mutating func refuseFirstUnsaved(_ error: OperatorError) {
        unsaved.removeFirst().caller.resume(returning: .failure(error))
    }

    mutating func refuseUnsaved(_ error: OperatorError) {
        while !unsaved.isEmpty { refuseFirstUnsaved(error) }
    }

    mutating func failAll(_ error: OperatorError) {
        for request in saved { request.caller.resume(returning: .failure(error)) }
        saved = []
        refuseUnsaved(error)
    }

    /// Responds to the saved commands that are complete, or blocked until a user acts.
    ///
    /// - Parameter copyError: Why a member's copy of the record is out of date.
    mutating func respond(
        _ plan: Plan,
        _ record: RecordState,
        isDiscarded: Bool,
        failure: String?,
        copyError: OperatorError?
    ) {
        for request in exchange(&saved, with: []) {
            var response = Self.response(to: request.command, plan, record, isDiscarded, failure)
            if case .success? = response, request.command == .down, let copyError {
                let what = "the members are stopped, but would restart if cluster.json were lost"
                response = .failure(OperatorError(.refused, "\(what): \(copyError)"))
            }
            if let response {
                request.caller.resume(returning: response)
            } else {
                saved.append(request)
            }
        }
    }

    /// Nil while the command is in progress.
    private static func response(
        to command: ClusterCommand,
        _ plan: Plan,
        _ record: RecordState,
        _ isDiscarded: Bool,
        _ failure: String?
    ) -> Response? {
        if isDiscarded, command == .delete { return .success(()) }
        guard case .read(let known) = record else { return nil }
        switch command {
        case .up: return .success(())
        case .replace(let id):
            if known.hasRemoved(id) { return .success(()) }
            guard plan.replacement?.request == id.description, let why = plan.replacement?.refusal
            else { return nil }
            return .failure(OperatorError(.refused, why))
        case .down where known.desired != .down, .delete where known.desired != .deleted:
            let other = "superseded by a later command: \(Step.setDesiredState(known.desired))"
            return .failure(OperatorError(.refused, other))
        case .down where plan.phase == .stopped && plan.steps.isEmpty: return .success(())
        case .down, .delete:
            let isBlocked = plan.blockedBy != nil || plan.phase == .paused
            guard let why = failure ?? (isBlocked ? plan.reason : nil) else { return nil }
            return .failure(
                OperatorError(
                    .refused,
                    "`\(command.rawValue)` is recorded but cannot be completed now: \(why)",
                    remedy: "the operator completes it once that is fixed"
                )
            )
        }
    }
}
