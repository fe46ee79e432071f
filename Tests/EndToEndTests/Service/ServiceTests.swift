import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// Members outlive whatever happens to the operator's unit, on a real systemd with real
    /// cgroups.
    @Suite(
        .enabled(if: SystemdMachine.isThere && Etcdctl.isThere, SystemdMachine.missing),
        .timeLimit(.minutes(5))
    )
    struct ServiceTests {
        private static let unit = "etcd-operator.service"

        /// Safety rule 33: supervisor warning.
        @Test func `members survive restarts of the systemd service that the manual installs`()
            async throws
        {
            try await SystemdMachine.with { machine in
                try await install(on: machine)
                let verified = try await machine.tell(
                    "systemd-analyze verify /etc/systemd/system/\(Self.unit)"
                )
                #expect(verified.status == 0 && verified.errors.isEmpty, "\(verified.errors)")
                try await etcdctl("put before yes", on: machine)
                let members = try await members(of: machine)
                #expect(members.count == 3)

                try await machine.run("systemctl restart etcd-operator")
                try await served(on: machine)
                #expect(try await self.members(of: machine) == members)

                try await operatorIsKilled(on: machine)
                #expect(try await self.members(of: machine) == members)

                try await aMemberIsKilled(members[1], on: machine)
                try await stops(on: machine)
                try await endsAll(on: machine)
            }
        }

        /// Safety rule 33: supervisor warning.
        @Test func `the operator warns if its systemd unit would kill the members`() async throws {
            try await SystemdMachine.with { machine in
                try await install(on: machine)
                let before = try await machine.run("journalctl --unit \(Self.unit)")
                #expect(!before.contains("stops the members"), "\(before)")
                try await machine.run(
                    """
                    mkdir /etc/systemd/system/\(Self.unit).d
                    printf '[Service]\\nKillMode=control-group\\n' \
                        > /etc/systemd/system/\(Self.unit).d/override.conf
                    systemctl daemon-reload
                    systemctl restart etcd-operator
                    """
                )
                try await eventually("the operator warns") {
                    try await machine.run("journalctl --unit \(Self.unit)")
                        .contains("stops the members with the operator (KillMode=control-group)")
                }
            }
        }

        /// Runs the commands of Install.md verbatim, with a stand-in for `sudo`.
        private func install(on machine: SystemdMachine) async throws {
            let manual = String(
                decoding: try readFile("\(repositoryRoot())/Sources/Documentation/Install.md"),
                as: UTF8.self
            )
            let heading = "\n## Run as a systemd service\n"
            let section = try #require(manual.split(separator: heading).dropFirst().first)
            let block = try #require(section.split(separator: "```sh\n").dropFirst().first)
            let commands = try #require(block.split(separator: "```").first)
            try await machine.run(
                """
                sudo() { "$@"; }
                \(commands)
                """
            )
            try await served(on: machine)
        }

        private func operatorIsKilled(on machine: SystemdMachine) async throws {
            let main = "systemctl show --property MainPID --value \(Self.unit)"
            let first = try await machine.run(main)
            try await machine.run("kill -9 \(first)")
            try await eventually("systemd starts the operator again") {
                let next = try await machine.run(main)
                return next != "0\n" && next != first
            }
            try await served(on: machine)
        }

        private func aMemberIsKilled(_ pid: String, on machine: SystemdMachine) async throws {
            try await machine.run("kill -9 \(pid)")
            try await eventually("the member is started again") {
                let now = try await members(of: machine)
                return now.count == 3 && !now.contains(pid)
            }
            try await served(on: machine)
        }

        /// The members stay in the unit's cgroup, run as its user, and keep serving.
        private func stops(on machine: SystemdMachine) async throws {
            let members = try await members(of: machine)
            try await machine.run("systemctl stop etcd-operator")
            let state = try await machine.tell("systemctl is-active etcd-operator")
            #expect(state.output == "inactive\n")
            #expect(try await self.members(of: machine) == members)
            let users = try await machine.run("ps -o user:20= -C etcd-member | sort -u")
            #expect(users == "etcd-operator\n")
            try await etcdctl("put while-stopped yes", on: machine)
            for member in members {
                let cgroup = try await machine.run("cat /proc/\(member)/cgroup")
                #expect(cgroup.contains("/system.slice/\(Self.unit)"), "\(cgroup)")
            }
            try await machine.run("systemctl start etcd-operator")
            try await served(on: machine)
            #expect(try await self.members(of: machine) == members)
            let kept = try await etcdctl("get --print-value-only before", on: machine)
            #expect(kept == "yes\n")
        }

        private func endsAll(on machine: SystemdMachine) async throws {
            try await machine.run("etcd-operator down --all")
            #expect(try await members(of: machine).isEmpty)
            try await machine.run("systemctl stop etcd-operator")
            let left = try await machine.tell("pgrep -u etcd-operator")
            #expect(left.output.isEmpty, "no process of the service is left")
        }
    }
}

extension EndToEndTests.ServiceTests {
    /// The process ids of the members, in order. An operator that starts also runs their program,
    /// to ask for its version.
    private func members(of machine: SystemdMachine) async throws -> [String] {
        try await machine.tell("pgrep -ax etcd-member").output.split(separator: "\n")
            .filter { $0.contains("--data-dir") }.map { String($0.prefix { $0 != " " }) }
    }

    /// `get` alone would show the status from before a restart, which `rollout status` distrusts.
    private func served(on machine: SystemdMachine) async throws {
        try await eventually("the cluster is Running") {
            try await machine.run("etcd-operator rollout status quickstart --timeout 0s")
            return try await machine.run("etcd-operator get etcdclusters")
        } until: {
            $0.contains("3/3     Running")
        }
    }

    @discardableResult
    private func etcdctl(_ words: String, on machine: SystemdMachine) async throws -> String {
        try await machine.run("etcd-operator exec quickstart -- etcdctl \(words)")
    }
}
