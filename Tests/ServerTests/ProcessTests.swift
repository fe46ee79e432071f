import DiskIO
import EtcdClient
import EtcdProto
import Glibc
import NIOCore
import NIOPosix
import Server
import StorageDoubles
import TestKit
import Testing

extension RunningMembers {
    /// The etcd-member process: startup, shutdown, exit codes and messages.
    @Suite(
        .timeLimit(.minutes(3)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct ProcessTests {
        private let directory: ServerTests.TemporaryDirectory
        private let ports = FreePorts.find(2)

        init() throws {
            directory = try ServerTests.TemporaryDirectory()
        }

        private var data: String { directory.path + "/a.etcd" }

        private func start(
            _ extra: [String] = [],
            ports: [Int]? = nil,
            log: String = "log",
            openFiles: Int? = nil
        ) throws -> ChildProcess {
            let ports = ports ?? self.ports
            let limit = openFiles.map { "ulimit -n \($0); " } ?? ""
            return try ChildProcess(
                "/bin/sh",
                [
                    "-c", limit + #"exec "$0" "$@""#, try #require(Programs.member),
                    "--name=a", "--data-dir=\(data)",
                    "--listen-client-urls=http://127.0.0.1:\(ports[0])",
                    "--advertise-client-urls=http://127.0.0.1:\(ports[0])",
                    "--listen-peer-urls=http://127.0.0.1:\(ports[1])",
                    "--initial-advertise-peer-urls=http://127.0.0.1:\(ports[1])",
                    "--initial-cluster=a=http://127.0.0.1:\(ports[1])",
                ] + extra,
                output: "\(directory.path)/\(log)"
            )
        }

        private func client() -> EtcdClient {
            EtcdClient(
                endpoint: "http://127.0.0.1:\(ports[0])",
                group: MultiThreadedEventLoopGroup.singleton
            )
        }

        @Test
        func `etcd-member logs when it is ready, and exits cleanly on SIGTERM`() async throws {
            let member = try start()
            #expect(try await member.waits(for: "ready to serve client requests"))
            let client = client()
            _ = try await client.put(PutRequest("a", "1"))
            member.signal(SIGTERM)
            #expect(member.wait() == ExitCode.stopped.rawValue)
            #expect(member.output.contains("\"msg\":\"stopped\""))
            await client.close()
        }

        @Test
        func `idle client connections cannot use up the file descriptors that the WAL needs`()
            async throws
        {
            let member = try start(openFiles: 256)
            #expect(try await member.waits(for: "ready to serve client requests"))
            let (early, late) = (client(), client())
            _ = try await early.put(PutRequest("a", "1"))
            let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            var idle: [any Channel] = []
            for _ in 0..<300 {
                idle.append(try await bootstrap.connect(host: "127.0.0.1", port: ports[0]).get())
            }
            #expect(try await member.waits(for: "too many client connections"))
            // More than one WAL segment.
            let value = String(repeating: "x", count: 1_000_000)
            for _ in 0..<70 { _ = try await early.put(PutRequest("a", value)) }
            for channel in idle { channel.close(promise: nil) }
            try await eventually("a new client gets in") {
                (try? await late.put(PutRequest("b", "2"))) != nil
            }
            member.signal(SIGTERM)
            #expect(member.wait() == ExitCode.stopped.rawValue)
            await early.close()
            await late.close()
        }

        /// The receiver drops a connection on which no body has arrived for five seconds.
        @Test(.enabled(if: installed("strace") != nil, "strace is not installed"))
        func `a leader's snapshot send does not fail when the receiver is slow to sync it to disk`()
            async throws
        {
            let leader = try start([
                "--snapshot-count=5", "--experimental-snapshot-catchup-entries=1",
            ])
            #expect(try await leader.waits(for: "ready to serve client requests"))
            let client = client()
            let value = String(repeating: "x", count: 1_000_000)
            for _ in 0..<30 { _ = try await client.put(PutRequest("a", value)) }
            #expect(try await leader.waits(for: "compacted Raft logs"))
            let urls = FreePorts.find(2).map { "http://127.0.0.1:\($0)" }
            _ = try await client.memberAddLearner(peerURLs: [urls[1]])
            let data = directory.path + "/b.etcd"
            let slowSync = [
                "-D", "-f", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=fsync,fdatasync",
                "-P", "\(data)/member/store.incoming/rows.mdb",
                "-e", "inject=fsync,fdatasync:delay_enter=6s:when=1",
            ]
            let flags = [
                "--name=b", "--data-dir=\(data)", "--initial-cluster-state=existing",
                "--listen-client-urls=\(urls[0])", "--advertise-client-urls=\(urls[0])",
                "--listen-peer-urls=\(urls[1])", "--initial-advertise-peer-urls=\(urls[1])",
                "--initial-cluster=a=http://127.0.0.1:\(ports[1]),b=\(urls[1])",
            ]
            let learner = try ChildProcess(
                try #require(installed("strace")),
                slowSync + [try #require(Programs.member)] + flags,
                output: directory.path + "/b.log"
            )
            #expect(try await leader.waits(for: "sent database snapshot", seconds: 60))
            #expect(!leader.output.contains("failed to send database snapshot"))
            #expect(leader.output.contains("row-stream"))
            #expect(try await learner.waits(for: "applying snapshot"))
            await client.close()
        }

        @Test func `kill -9 under load loses nothing that was acknowledged`() async throws {
            for round in 0..<5 {
                let member = try start(log: "log\(round)")
                #expect(try await member.waits(for: "ready to serve client requests"))
                let client = client()
                let before = try await client.range(RangeRequest("k\(round - 1)"))
                if round > 0 { #expect(before.values == ["99"]) }
                for number in 0..<100 {
                    _ = try await client.put(PutRequest("k\(round)", "\(number)"))
                }
                member.signal(SIGKILL)
                #expect(member.wait() == -SIGKILL)
                await client.close()
            }
        }

        @Test func `a port in use is reported, and no data directory is created`() async throws {
            let holder = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .bind(host: "127.0.0.1", port: ports[0])
                .get()
            let member = try start()
            #expect(member.wait() == ExitCode.addressInUse.rawValue)
            #expect(member.output.contains("cannot listen on http://127.0.0.1:\(ports[0])"))
            #expect(member.output.contains("Address already in use (errno 98)"))
            #expect(try FileDisk().status(data) == nil)
            try await holder.close()
        }

        @Test func `a second process on the same data directory exits with a lock error`()
            async throws
        {
            let first = try start()
            #expect(try await first.waits(for: "ready to serve client requests"))
            let second = try start(ports: FreePorts.find(2), log: "second")
            #expect(second.wait() == ExitCode.locked.rawValue)
            #expect(second.output.contains("another process holds the lock"))
            first.signal(SIGKILL)
            _ = first.wait()
        }

        @Test
        func `a damaged WAL makes the member exit with the corruption code and the file name`()
            async throws
        {
            let first = try start()
            #expect(try await first.waits(for: "ready to serve client requests"))
            let client = client()
            for number in 0..<20 { _ = try await client.put(PutRequest("k", "value \(number)")) }
            await client.close()
            first.signal(SIGKILL)
            _ = first.wait()
            let disk = FileDisk()
            let folder = data + "/member/wal"
            let name = try #require(try disk.list(folder).first { $0.hasSuffix(".wal") })
            let file = try disk.open(folder + "/" + name, .write)
            try file.write([0x55, 0x55, 0x55, 0x55], at: 600)
            file.close()
            let second = try start(log: "second")
            #expect(second.wait() == ExitCode.corruption.rawValue)
            #expect(second.output.contains(name))
        }

        @Test(
            arguments: [
                (["--nme=x"], ExitCode.configuration, "did you mean --name?"),
                (["--data-dir=/proc/nowhere/a"], .dataDirectory, "/proc/nowhere"),
                (
                    ["--initial-cluster=b=http://127.0.0.1:1"], .configuration,
                    "couldn't find local name"
                ),
                (
                    ["--initial-cluster-state=existing"], .bootstrapRefused,
                    "cannot fetch cluster info from peer urls"
                ),
            ]
        )
        func `a failed start exits with the matching exit code and error message`(
            extra: [String],
            code: ExitCode,
            text: String
        ) throws {
            let member = try start(extra)
            #expect(member.wait() == code.rawValue)
            #expect(member.output.contains(text), "\(member.output)")
        }

        @Test func `a fatal error is logged as a JSON line`() throws {
            let member = try start(["--initial-cluster-state=existing"])
            #expect(member.wait() == ExitCode.bootstrapRefused.rawValue)
            let last = try #require(member.output.split(separator: "\n").last)
            #expect(last.hasPrefix(#"{"level":"fatal","ts":"#) && last.contains(#""caller":"#))
        }

        @Test func `without fsync a killed process still keeps its writes`() async throws {
            for round in 1...2 {
                let member = try start(["--unsafe-no-fsync"], log: "log\(round)")
                #expect(try await member.waits(for: "ready to serve client requests"))
                #expect(member.output.contains("--unsafe-no-fsync"))
                let client = client()
                let put = try await client.put(PutRequest("k", "v"))
                #expect(put.header.revision == Int64(round + 1))
                member.signal(SIGKILL)
                _ = member.wait()
                await client.close()
            }
        }

        @Test
        func `a joining member asks other peers when one does not list it yet`() async throws {
            let lagging = try await ListingPeer()
            let current = try await ListingPeer()
            let known = ["b": lagging.url, "c": current.url]
            let all = known.merging(["a": "http://127.0.0.1:\(ports[1])"]) { $1 }
            lagging.list(known)
            current.list(known)
            let flags = [
                "--initial-cluster=\(all.map { "\($0)=\($1)" }.sorted().joined(separator: ","))",
                "--initial-cluster-state=existing", "--wait-cluster-ready-timeout=300ms",
            ]
            let early = try start(flags)
            #expect(early.wait() == ExitCode.bootstrapRefused.rawValue)
            #expect(early.output.contains("member count is unequal (3 in --initial-cluster, 2"))
            current.list(all)
            let joining = try start(flags, log: "second")
            #expect(try await joining.waits(for: "timed out waiting for the ready notification"))
            joining.signal(SIGKILL)
            _ = joining.wait()
            try await lagging.close()
            try await current.close()
        }

        @Test func `a member that finds no quorum does not claim to be ready`() async throws {
            let others = "b=http://127.0.0.1:1,c=http://127.0.0.1:2"
            let member = try start([
                "--initial-cluster=a=http://127.0.0.1:\(ports[1]),\(others)",
                "--wait-cluster-ready-timeout=300ms",
            ])
            #expect(try await member.waits(for: "timed out waiting for the ready notification"))
            let client = client()
            #expect(try await client.status().leader == 0)
            #expect(!member.output.contains("ready to serve client requests"))
            member.signal(SIGKILL)
            _ = member.wait()
            await client.close()
        }

        @Test func `systemd is notified when the member is ready`() async throws {
            let path = "\(directory.path)/notify"
            let socket = try DatagramSocket(at: path)
            let member = try ChildProcess(
                try #require(Programs.member),
                [
                    "--data-dir=\(data)", "--listen-client-urls=http://127.0.0.1:\(ports[0])",
                    "--advertise-client-urls=http://127.0.0.1:\(ports[0])",
                    "--listen-peer-urls=http://127.0.0.1:\(ports[1])",
                    "--initial-advertise-peer-urls=http://127.0.0.1:\(ports[1])",
                ],
                environment: ["NOTIFY_SOCKET=\(path)"],
                output: "\(directory.path)/notified"
            )
            #expect(try await member.waits(for: "successfully notified init daemon"))
            #expect(socket.next() == "READY=1")
            member.signal(SIGKILL)
            _ = member.wait()
        }

        @Test(arguments: EtcdTools.all)
        func `etcd-member recognizes every flag in upstream etcd's --help`(tools: EtcdTools) throws
        {
            let help = try ChildProcess(tools.etcd, ["--help"], output: directory.path + "/help")
            _ = help.wait()
            let names = help.output.matches(of: #/\n +--([a-z0-9-]+)/#).map { String($0.1) }
            #expect(names.count >= 80)
            for name in names {
                #expect(FlagTable.flag(named: name) != nil, "--\(name) of \(tools.version)")
            }
        }

        @Test func `--version and --help work without starting a member`() throws {
            let program = try #require(Programs.member)
            let version = try ChildProcess(program, ["--version"], output: directory.path + "/v")
            #expect(version.wait() == 0)
            #expect(version.output.hasPrefix("etcd Version: 3."))
            let help = try ChildProcess(program, ["--help"], output: directory.path + "/h")
            #expect(help.wait() == 0)
            #expect(help.output.contains("--initial-cluster-token"))
        }
    }
}
