import ClusterAPI
import ClusterModel
import Controller
import ProcessesAndFiles
import Synchronization
import Testing

@Suite struct UserJournalTests {
    private static let permission = "{ prefix: /shop/, access: Read }"

    private let etcd = MemoryUsers()

    private func runningStage() async throws -> WorkerStage {
        let stage = try WorkerStage(userRequests: etcd)
        try await stage.bringUp()
        return stage
    }

    private func userLines(_ stage: WorkerStage) throws -> [JournalEntry] {
        try stage.cluster.journal().filter { $0.kind?.hasSuffix("User") == true }
    }

    @Test func `each change of an etcd user gets one operator journal line, without the password`()
        async throws
    {
        let stage = try await runningStage()
        let declarations: [[String: String]] = [
            ["shop": Self.permission], ["shop": "{ key: flag, access: Write }"], [:],
        ]
        for users in declarations {
            stage.declare("replicas: 3", users: users)
            await stage.pass(40)
        }
        let lines = try userLines(stage)
        #expect(lines.compactMap(\.kind) == ["CreateUser", "UpdateUser", "DeleteUser"])
        #expect(lines.allSatisfy { $0.target == "shop" && $0.result == "done" })
        let expected: [String] = [
            #"role added; Read granted on ["/shop/", "/shop0"); user added; role granted"#,
            #"Write granted on "flag"; Read revoked on ["/shop/", "/shop0")"#,
            "user deleted; role deleted",
        ]
        #expect(lines.compactMap(\.after) == expected)
        let passwords = etcd.passwords.withLock { $0 }
        let password = try #require(passwords.first)
        #expect(!"\(lines)".contains(password))
    }

    @Test
    func `a repeatedly failing etcd user creation is logged once, with the steps that succeeded`()
        async throws
    {
        let stage = try await runningStage()
        etcd.refused.withLock { $0 = .addUser }
        stage.declare("replicas: 3", users: ["shop": Self.permission])
        await stage.pass(20)
        etcd.refused.withLock { $0 = nil }
        await stage.pass(6)
        let lines = try userLines(stage)
        #expect(lines.map(\.result) == ["permission denied", "done"])
        let expected: [String] = [
            #"role added; Read granted on ["/shop/", "/shop0")"#, "user added; role granted",
        ]
        #expect(lines.compactMap(\.after) == expected)
    }

    @Test(arguments: [10, 11])
    func `creating more than ten etcd users at once is logged as one operator journal line`(
        count: Int
    ) async throws {
        let stage = try await runningStage()
        let names: [String] = (10..<10 + count).map { "user-\($0)" }
        var users: [String: String] = [:]
        for name in names { users[name] = Self.permission }
        stage.declare("replicas: 3", users: users)
        await stage.pass(3)
        let lines = try userLines(stage)
        let steps: [String] = count == 10 ? names.map { "create user \($0)" } : ["create 11 users"]
        #expect(lines.map(\.step) == steps)
        let targets: String = lines.compactMap(\.target).joined(separator: ",")
        #expect(targets == names.joined(separator: ","))
    }
}
