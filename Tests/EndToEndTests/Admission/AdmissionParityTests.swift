import Foundation
import GRPC
import TestKit
import Testing

extension EndToEndTests {
    /// What etcd-member and etcd answer while they are not ready. Compatibility.md gives the reason
    /// for each call that only etcd-member answers.
    @Suite(.timeLimit(.minutes(5))) struct AdmissionParityTests {
        @Test func `an unready member serves only the calls that etcd does, plus documented ones`()
            async throws
        {
            let etcd = try EtcdReleases.program("etcd", of: "3.7") ?? CurrentEtcd.tool("etcd")
            let etcdctl = try CurrentEtcd.tool("etcdctl")
            let upstream = Task { try await UnreadyCluster(etcd, etcdctl).survey() }
            defer { upstream.cancel() }
            let ours = try await UnreadyCluster("\(builtPrograms())/etcd-member", etcdctl).survey()
            let theirs = try await upstream.value

            let health: Set = ["Health/Check", "Health/Watch"]
            let documented: [UnreadyCluster.State: Set<String>] = [
                .joining: health,
                .learner: ["Clients/Top", "Clients/Certificates"],
                .restarted: health.union([
                    "Maintenance/Status", "Maintenance/Hash", "Maintenance/HashKV",
                    "Maintenance/Snapshot", "Cluster/MemberList local", "KV/Txn empty",
                ]),
            ]
            for (state, extra) in documented {
                let (own, other) = (try #require(ours[state]), try #require(theirs[state]))
                for (own, other) in [(own.root, other.root), (own.anonymous, other.anonymous)] {
                    let onlyOurs = own.filter { $1.isAnswered && other[$0]?.isAnswered == false }
                    #expect(Set(onlyOurs.keys) == extra, "\(state)")
                    for (name, outcome) in own where !outcome.isAnswered {
                        // RangeStream exists from 3.7 on.
                        let code: GRPCCode =
                            name == "KV/RangeStream" ? .unimplemented : .unavailable
                        #expect(outcome.failure?.code == code, "\(state): \(name)")
                    }
                }
                for name in extra { #expect(own.root[name]?.failure == nil, "\(state): \(name)") }
                let open = Set(own.anonymous.filter { $1.failure == nil }.keys)
                #expect(open.isSubset(of: health.union(["KV/Txn empty"])), "\(state)")
            }
        }
    }
}

/// A cluster with authentication, whose members are held in one state after another.
private final class UnreadyCluster {
    enum State {
        case joining
        case learner
        /// Without a quorum.
        case restarted
    }

    struct Outcomes {
        let anonymous: [String: SampleCall.Outcome]
        let root: [String: SampleCall.Outcome]
    }

    private let binary: String
    private let etcdctl: String
    private let directory: TemporaryDirectory
    private let port = RunningCluster.nextPort()
    private var processes: [Int: Program] = [:]
    private var token: String?

    init(_ binary: String, _ etcdctl: String) throws {
        self.binary = binary
        self.etcdctl = etcdctl
        directory = try TemporaryDirectory("admission")
    }

    func survey() async throws -> [State: Outcomes] {
        defer {
            for process in processes.values { process.signal(SIGKILL) }
            directory.remove()
        }
        try await start(0)
        try await run("user", "add", "root:pw")
        try await run("user", "grant-role", "root", "root")
        try await run("put", "/secret", "value")
        try await run("auth", "enable")
        let added = try await run("member", "add", "m1", "--learner", "--peer-urls=\(url(3))")
        try await start(1)
        try await eventually("the learner is ready", within: .seconds(60)) {
            processes[1]?.errors.contains("ready to serve client requests") == true
        }
        token = try await SampleCall.logIn("root", port: port)
        var found = [State.learner: try await callEveryMethod(at: 1)]

        try await run("member", "promote", String(added.split(separator: " ")[1]))
        try await run("member", "add", "m2", "--learner", "--peer-urls=\(url(5))")
        try await run("put", "/secret", "on both")
        try await stop(1, SIGTERM)
        try await stop(0, SIGKILL)
        try await start(1)
        found[.restarted] = try await callEveryMethod(at: 1)

        // No leader sends it anything, so it stays empty.
        try await start(2)
        found[.joining] = try await callEveryMethod(at: 2)
        return found
    }

    private func callEveryMethod(at index: Int) async throws -> Outcomes {
        let (calls, port, token) = (try SampleCall.all(), port + 2 * index, try #require(token))
        let root = Task { try await calls.send(toPort: port, token: token) }
        let anonymous = try await calls.send(toPort: port, token: nil)
        // A process that has exited would refuse everything too.
        try #require(await isListening(index), "\(processes[index]?.errors ?? "")")
        return Outcomes(anonymous: anonymous, root: try await root.value)
    }

    private func url(_ offset: Int) -> String { "http://127.0.0.1:\(port + offset)" }

    private func start(_ index: Int) async throws {
        let (client, peer) = (url(2 * index), url(2 * index + 1))
        let members = (0...index).map { "m\($0)=\(url(2 * $0 + 1))" }.joined(separator: ",")
        let flags = [
            "--name=m\(index)", "--data-dir=\(directory.path)/m\(index)", "--bcrypt-cost=4",
            "--listen-client-urls=\(client)", "--advertise-client-urls=\(client)",
            "--listen-peer-urls=\(peer)", "--initial-advertise-peer-urls=\(peer)",
            "--listen-metrics-urls=\(url(10 + index))", "--initial-cluster=\(members)",
            "--initial-cluster-state=\(index == 0 ? "new" : "existing")",
            "--strict-reconfig-check=false",
        ]
        processes[index] = try Program(binary, flags)
        try await eventually("m\(index) listens", within: .seconds(60)) {
            try await isListening(index)
        }
    }

    private func isListening(_ index: Int) async throws -> Bool {
        let arguments = ["-sf", "-m", "5", "--noproxy", "*", "\(url(10 + index))/metrics"]
        return try await Program.run(try #require(installed("curl")), arguments).status == 0
    }

    private func stop(_ index: Int, _ signal: Int32) async throws {
        let process = processes.removeValue(forKey: index)
        process?.signal(signal)
        _ = try await process?.waitForExit()
    }

    /// Runs etcdctl as root at the first member, until it succeeds.
    @discardableResult
    private func run(_ arguments: String...) async throws -> String {
        var output = ""
        try await eventually("etcdctl \(arguments) succeeds") {
            let flags = ["--endpoints=\(url(0))", "--user=root:pw"]
            let outcome = try await Program.run(etcdctl, flags + arguments)
            output = outcome.output
            return outcome.status == 0
        }
        return output
    }
}
