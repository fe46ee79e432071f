import Adapters
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
import Rules
import StorageDoubles
import Synchronization
import Testing

/// The steps of managed authentication, and the observations that make them due.
@Suite struct AuthStepTests {
    /// A healthy cluster with TLS whose spec enables authentication.
    private final class Bench {
        let members = AuthMembers()
        var seen: Observation
        private var observer = AuthObserver()
        private let executor: Executor

        init() throws {
            var record = Sample.record(.planned)
            record.accepted.spec.tls.mode = .auto
            record.accepted.spec.auth.enabled = true
            record.applied = record.accepted
            // Gives the members https peer URLs.
            record.place(in: record.members.map(\.slot))
            record.activity = .serving
            for index in record.members.indices {
                var launch = MemberLaunchConfig(program: "member", sha256: "00", arguments: [])
                launch.tls = MemberTLSConfig(trustHash: "h", requiresClientCertificate: true)
                record.members[index].launch = launch
            }
            seen = DryRun(of: record, at: Timestamp(seconds: 0)).seen
            let disk = MemoryDisk()
            executor = Executor(
                on: try StateDirectory(creating: "/state", on: disk).cluster(Sample.name),
                runtime: FakeMembers(disk: disk, withLog: []),
                members: members,
                passwords: PasswordManager(store: members)
            )
        }

        func change(_ body: (inout AuthMembers.State) -> Void) {
            members.state.withLock { body(&$0) }
        }

        func wantRoot(_ text: String?) {
            seen.spec.auth.rootPassword.file = "/root-password"
            change { $0.wantedRoot = text }
        }

        /// Returns whether the step succeeded.
        @discardableResult
        func run(_ step: Step) async -> Bool {
            guard case .read(let known) = seen.record else { return false }
            var record: ClusterRecord? = known
            let outcome = try? await executor.run(step, &record, known.accepted, source: "", seen)
            observer.recordStep(failure: nil, at: seen.now.monotonic)
            return outcome != nil
        }

        func restartOperator() { observer = AuthObserver() }

        /// Observes ten seconds later.
        func observe(wasReady: Bool = false) async -> AuthObservation? {
            seen.now.monotonic += .seconds(10)
            let passwords = PasswordManager(store: members)
            return await observer.observe(
                seen,
                wasReady: wasReady,
                members: members,
                passwords: passwords
            )
        }
    }

    private let settled = AuthObservation(isEnabled: true)

    /// A role, two users with their grants, and AuthEnable are six changes.
    @Test(arguments: 0..<6)
    func `enabling authentication resumes after an interruption at any request`(changes: Int)
        async throws
    {
        let bench = try Bench()
        bench.change { $0.changesLeft = changes }
        #expect(await bench.run(.enableAuthentication) == false)
        let saved = try #require(bench.members.now.saved)
        bench.change { $0.changesLeft = .max }
        #expect(await bench.run(.enableAuthentication))
        #expect(await bench.observe() == settled)
        #expect(bench.members.now.saved == saved)
        #expect(bench.members.now.rootUsers == ["root", "etcd-operator"])
        #expect(saved.root.password != saved.operator.password && saved.root.password.count == 48)
    }

    @Test func `enabling auth resets the root and operator passwords, but not another user's`()
        async throws
    {
        let bench = try Bench()
        bench.change { state in
            state.hasRootRole = true
            state.passwords = ["root": "old", "etcd-operator": "old", "shop": "own"]
        }
        await bench.run(.enableAuthentication)
        #expect(await bench.observe() == settled)
        #expect(bench.members.now.passwords["shop"] == "own")
        #expect(!bench.members.now.rootUsers.contains("shop"))
    }

    @Test func `a restarted operator notices a manually changed root password within two minutes`()
        async throws
    {
        let bench = try Bench()
        await bench.run(.enableAuthentication)
        for index in bench.seen.members.indices { bench.seen.members[index].probe.hasUsers = true }
        bench.change { $0.passwords["root"] = "changed by hand" }
        bench.restartOperator()
        #expect(await bench.observe(wasReady: false)?.outdatedUsers == ["root"])

        bench.restartOperator()
        for _ in 0..<6 { #expect(await bench.observe(wasReady: true) == settled) }
        for _ in 0..<6 { _ = await bench.observe(wasReady: true) }
        #expect(await bench.observe(wasReady: true)?.outdatedUsers == ["root"])
    }

    @Test func `a root user without a password is reported instead of being updated forever`()
        async throws
    {
        let bench = try Bench()
        bench.change { $0.passwords = ["root": ""] }
        await bench.run(.enableAuthentication)
        let auth = try #require(await bench.observe())
        #expect(auth.outdatedUsers.isEmpty && auth.problem?.contains("--no-password") == true)
    }

    @Test func `a new root password is applied, and an unusable one changes nothing`() async throws
    {
        let bench = try Bench()
        await bench.run(.enableAuthentication)
        bench.wantRoot("a: b\r\n")
        #expect(await bench.observe()?.outdatedUsers == ["root"])
        await bench.run(.updateRootUsers)
        #expect(bench.members.now.passwords["root"] == "a: b")
        #expect(await bench.observe() == settled)
        let defects: [String?] = [nil, "", "one\ntwo\n", String(repeating: "x", count: 73)]
        for text in defects {
            bench.wantRoot(text)
            let auth = try #require(await bench.observe())
            #expect(auth.problem != nil && auth.outdatedUsers.isEmpty && auth.obstacle == nil)
        }
    }

    @Test func `trailing spaces stay part of the root password, and cause a warning`() async throws
    {
        let bench = try Bench()
        bench.wantRoot("secret  \n")
        await bench.run(.enableAuthentication)
        #expect(bench.members.now.passwords["root"] == "secret  ")
        let auth = try #require(await bench.observe())
        #expect(auth.problem == nil && auth.outdatedUsers.isEmpty && auth.warnings.count == 1)
        #expect(auth.warnings.first?.hasPrefix("the password of root ends with a space") == true)
        bench.wantRoot("secret\n")
        #expect(await bench.observe()?.warnings == [])
    }

    @Test func `no root password is generated when the configured password file is unreadable`()
        async throws
    {
        let bench = try Bench()
        bench.wantRoot(nil)
        #expect(await bench.observe()?.obstacle != nil)
        #expect(await bench.run(.enableAuthentication) == false)
        #expect(bench.members.now.saved == nil)
    }

    @Test(arguments: [true, false])
    func `lost root and operator passwords are reset only if the spec has valid credentials`(
        usesRoot: Bool
    ) async throws {
        let bench = try Bench()
        await bench.run(.enableAuthentication)
        let root = try #require(bench.members.now.saved).root
        bench.change { $0.saved = nil }
        #expect(await bench.observe()?.isLockedOut == true)
        #expect(await bench.run(.updateRootUsers) == false)
        #expect(bench.members.now.saved == nil)
        if usesRoot {
            bench.wantRoot(root.password)
        } else {
            bench.seen.spec.auth.credentialsFile = "/operator.user"
            bench.change { $0.credentials = root }
        }
        #expect(await bench.observe()?.outdatedUsers.isEmpty == false)
        await bench.run(.updateRootUsers)
        #expect(await bench.observe() == settled)
        #expect(bench.members.now.saved?.root == root)
    }

    @Test
    func `the operator rechecks authentication without logging in, and notices it was disabled`()
        async throws
    {
        let bench = try Bench()
        await bench.run(.enableAuthentication)
        _ = await bench.observe()
        let logins = bench.members.now.logins
        #expect(await bench.observe() == settled)
        #expect(bench.members.now.logins == logins)
        bench.change { $0.isEnabled = false }
        #expect(await bench.observe()?.isEnabled == false)
    }

    @Test func `disabling authentication keeps the users and their passwords`() async throws {
        let bench = try Bench()
        await bench.run(.enableAuthentication)
        let before = bench.members.now
        bench.seen.spec.auth.enabled = false
        #expect(await bench.run(.disableAuthentication))
        #expect(await bench.observe() == AuthObservation(isEnabled: false))
        #expect(bench.members.now.passwords == before.passwords)
        #expect(bench.members.now.saved == before.saved)
    }
}
