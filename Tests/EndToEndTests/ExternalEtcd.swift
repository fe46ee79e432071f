import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import TestKit
import Testing

/// Three upstream etcd members that a test runs, with a count of the requests that they received.
final class ExternalEtcd {
    private(set) var members: [Machine] = []
    /// By gRPC method. A member's requests are added when it is killed.
    private(set) var received: [String: Int] = [:]
    /// The changing requests that this object has sent, by gRPC method.
    private(set) var sent: [String: Int] = [:]
    private let kind: Kind
    private let folder: String
    private let ports = freePorts(8)
    private var founders: [Machine] = []

    init(_ kind: Kind, in folder: String) async throws {
        (self.kind, self.folder) = (kind, folder)
        founders = (0..<3).map(machine)
        try await startFounders()
    }

    var endpoints: [String] { members.map(\.client) }

    private var initialCluster: String {
        members.map { "\($0.name)=\($0.peer)" }.joined(separator: ",")
    }

    private func machine(_ number: Int) -> Machine {
        // The check would delay a new member by five seconds.
        let flags = ["--strict-reconfig-check=false"]
        return Machine(
            kind,
            number: number,
            ports: ports[(2 * number)...],
            folder: folder,
            flags: flags
        )
    }

    private func startFounders() async throws {
        members = founders
        for member in members { try member.start(initialCluster, state: "new") }
        try await awaitMembers()
    }

    private func awaitMembers() async throws {
        for member in members { try await member.waitUntilServing() }
    }

    func clusterID() async throws -> UInt64 { try await members[0].etcd.status().header.clusterID }

    /// Returns the ID of the member that was killed.
    func killLeader() async throws -> MemberID {
        var leader: Machine?
        try await eventually("a member leads") {
            for member in members where await member.leads() { leader = member }
            return leader != nil
        }
        let victim = try #require(leader)
        let id = try await victim.id()
        try await kill(victim)
        try await awaitMembers()
        return id
    }

    func compact(to revision: Int64) async throws {
        var request = CompactionRequest()
        (request.revision, request.physical) = (revision, true)
        sent["Compact", default: 0] += 1
        _ = try await members[0].etcd.compact(request, timeout: .seconds(10))
    }

    /// Replaces a dead member by one at new ports, and returns its name.
    func replace(_ id: MemberID) async throws -> String {
        let successor = machine(3)
        _ = try await members[0].etcd.memberRemove(id)
        _ = try await members[0].etcd.memberAdd(peerURLs: [successor.peer])
        sent["MemberRemove", default: 0] += 1
        sent["MemberAdd", default: 0] += 1
        // The successor compares its flags with the list of any member.
        try await awaitMembers()
        members.append(successor)
        try successor.start(initialCluster, state: "existing")
        try await awaitMembers()
        return successor.name
    }

    func saveSnapshot(to file: String) async throws {
        try await awaitMembers()
        try await kind.run("etcdctl", ["--endpoints", members[0].client, "snapshot", "save", file])
    }

    /// Restores the first three members, which gives the cluster its old ID.
    func restore(_ file: String) async throws {
        try await killAll()
        members = founders
        for member in members {
            let data = "\(folder)/\(member.name)"
            try FileManager.default.removeItem(atPath: data)
            try await kind.run(
                kind == .v3_4 ? "etcdctl" : "etcdutl",
                [
                    "snapshot", "restore", file, "--data-dir=\(data)", "--name=\(member.name)",
                    "--initial-cluster=\(initialCluster)",
                    "--initial-advertise-peer-urls=\(member.peer)",
                ]
            )
        }
        try await startFounders()
    }

    func killAll() async throws {
        for member in members { try await kill(member) }
    }

    private func kill(_ member: Machine) async throws {
        // The response is chunked.
        let page = try await WebPage.get("/metrics", of: member.client)
            .replacingOccurrences(of: "\r\n[0-9a-f]+\r\n", with: "", options: .regularExpression)
        let sample = /grpc_server_started_total\{grpc_method="(\w+)"[^}]*\} ([1-9]\d*)/
        for match in page.matches(of: sample) {
            received[String(match.1), default: 0] += try #require(Int(match.2))
        }
        try await member.kill()
        members.removeAll { $0 === member }
    }
}

extension Kind {
    /// Runs a tool that is installed beside this etcd, and requires that it succeeds.
    func run(_ tool: String, _ arguments: [String]) async throws {
        let path = URL(fileURLWithPath: try program()).deletingLastPathComponent().path
        let variables = ["ETCDCTL_API": "3"]
        let outcome = try await Program.run("\(path)/\(tool)", arguments, environment: variables)
        try #require(outcome.status == 0, "\(tool) \(arguments): \(outcome.errors)")
    }
}
