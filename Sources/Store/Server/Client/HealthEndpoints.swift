import EtcdProto
import Keyspace
import Member
import NIOHTTP1

/// The health, version and metrics endpoints on the client port.
///
/// `/health` returns etcd's JSON; `/livez` and `/readyz` return plain text as in etcd 3.6. A member
/// is live when it can read its own state, and ready when it is a voter that has caught up, its
/// disk is not stalled, and a linearizable read succeeds.
struct HealthEndpoints {
    let loop: MemberLoop
    let announced: AnnouncedVersion
    let metrics: MetricsEndpoint

    func answer(_ head: HTTPRequestHead, _ reply: @escaping (BufferedHTTPResponse) -> Void) {
        let parts = head.uri.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        let query = Query(parts.count > 1 ? parts[1] : "")
        switch parts[0] {
        case "/health":
            onGet(head, reply) {
                self.health(query) { answer in
                    self.metrics.noteHealth(answer)
                    reply(answer)
                }
            }
        case "/metrics": onGet(head, reply) { reply(self.metrics.answer()) }
        case "/version":
            onGet(head, reply) {
                reply(.json(VersionDocument.text(self.announced, self.loop.member)))
            }
        default:
            let excluded = query.values("exclude")
            guard let checks = Self.checks(at: String(parts[0]), excluding: excluded) else {
                return reply(.notFound)
            }
            let isVerbose = !query.values("verbose").isEmpty
            let type = parts[0].hasPrefix("/livez") ? "livez" : "readyz"
            onGet(head, reply) { self.probe(type, checks, isVerbose: isVerbose, reply) }
        }
    }

    private func onGet(
        _ head: HTTPRequestHead,
        _ reply: (BufferedHTTPResponse) -> Void,
        _ body: () -> Void
    ) {
        guard head.method == .GET else { return reply(.methodNotAllowed("GET")) }
        body()
    }

    // MARK: /health

    private func health(_ query: Query, _ reply: @escaping (BufferedHTTPResponse) -> Void) {
        let excluded = query.values("exclude")
        if let alarm = loop.member.keyspace.alarms.first(where: {
            !excluded.contains(Alarms.name(of: $0.alarm))
        }) {
            return reply(Self.document("ALARM \(Alarms.name(of: alarm.alarm))"))
        }
        if query.isOn("serializable") { return reply(Self.document(nil)) }
        guard loop.member.leader != .none else { return reply(Self.document("RAFT NO LEADER")) }
        linearizableRead { error in
            reply(Self.document(error.map { "RANGE ERROR:\($0)" }))
        }
    }

    private static func document(_ problem: String?) -> BufferedHTTPResponse {
        let text =
            "{\"health\":\"\(problem == nil)\",\"reason\":" + JSONText.string(problem ?? "") + "}"
        if problem == nil { return .json(text) }
        return .error(.serviceUnavailable, text)
    }

    /// Calls back with the reason for a failure. A read needs no disk, so it would hide a stall.
    private func linearizableRead(_ done: @escaping (String?) -> Void) {
        if let catchUpProblem { return done(catchUpProblem) }
        if let stall = loop.member.diskStall { return done(stall) }
        loop.member.read { done($0?.message) }
        loop.wake()
    }

    private var catchUpProblem: String? {
        loop.member.hasCaughtUp ? nil : "the member has not caught up since it started"
    }

    // MARK: /livez and /readyz

    private enum Check: String, CaseIterable {
        case dataCorruption = "data_corruption"
        case serializableRead = "serializable_read"
        case linearizableRead = "linearizable_read"
        case nonLearner = "non_learner"
    }

    /// The checks of a probe, or the one in a path such as `/readyz/non_learner`; nil for any other
    /// path.
    private static func checks(at path: String, excluding excluded: [String]) -> [Check]? {
        let probes: [String: [Check]] = ["/livez": [.serializableRead], "/readyz": Check.allCases]
        if let all = probes[path] { return all.filter { !excluded.contains($0.rawValue) } }
        for (root, all) in probes {
            for check in all where path == "\(root)/\(check.rawValue)" { return [check] }
        }
        return nil
    }

    /// Why a check that needs no quorum fails; nil when it passes.
    private func localFailure(of check: Check, in type: String) -> String? {
        switch check {
        case .dataCorruption:
            let isCorrupt = loop.member.keyspace.alarms.contains { $0.alarm == .corrupt }
            return isCorrupt ? "alarm activated: CORRUPT" : nil
        case .nonLearner: return loop.member.isLearner ? "not supported for learner" : nil
        // A failed liveness probe would restart a member that only needs time, or a quorum.
        case .serializableRead: return type == "livez" ? nil : catchUpProblem
        case .linearizableRead: return nil
        }
    }

    private func probe(
        _ type: String,
        _ wanted: [Check],
        isVerbose: Bool,
        _ reply: @escaping (BufferedHTTPResponse) -> Void
    ) {
        var lines: [String] = []
        var isWell = true
        func note(_ check: Check, _ problem: String?) {
            metrics.checks.note(check.rawValue, of: type, hasPassed: problem == nil)
            isWell = isWell && problem == nil
            let outcome = problem.map { "failed: \($0)" } ?? "ok"
            lines.append("[\(problem == nil ? "+" : "-")]\(check.rawValue) \(outcome)\n")
        }
        func finish() {
            let list = lines.joined()
            guard isWell else { return reply(.error(.serviceUnavailable, list)) }
            let text = isVerbose ? list + "ok\n" : "ok\n"
            reply(BufferedHTTPResponse(.ok, ["Content-Type": "text/plain"], body: Array(text.utf8)))
        }
        for check in wanted where check != .linearizableRead {
            note(check, localFailure(of: check, in: type))
        }
        guard wanted.contains(.linearizableRead) else { return finish() }
        linearizableRead { error in
            note(.linearizableRead, error)
            finish()
        }
    }
}

/// A URL's query parameters. They are not percent-decoded, since all known values are plain words.
struct Query {
    private let pairs: [(String, String)]

    init(_ text: some StringProtocol) {
        pairs = text.split(separator: "&").map { pair in
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            return (String(parts[0]), parts.count > 1 ? String(parts[1]) : "")
        }
    }

    func values(_ name: String) -> [String] {
        pairs.filter { $0.0 == name }.map(\.1)
    }

    /// `name`, `name=true` or `name=1`.
    func isOn(_ name: String) -> Bool {
        values(name).contains { ["", "true", "1", "True", "TRUE", "t", "T"].contains($0) }
    }
}
