import EtcdProto
import Keyspace
import Member
import Raft
import Testing

/// Ticks are 100 ms, and the TTL is 100 ticks.
@Suite struct LoginTableTests {
    private let lone: LoneMember
    private let token: String
    private let entry: UInt64

    init() throws {
        let lone = try LoneMember { $0.simpleTokenSeconds = 10 }
        for name in ["root", "u"] { _ = try lone.propose { $0.authUserAdd.name = name } }
        _ = try lone.propose {
            $0.authUserGrantRole.user = "root"
            $0.authUserGrantRole.role = "root"
        }
        _ = try lone.propose { $0.authEnable = AuthEnableRequest() }
        _ = try lone.propose {
            $0.authenticate.name = "u"
            $0.authenticate.simpleToken = SimpleToken.digest(of: "secret")
        }
        self.lone = lone
        entry = lone.member.appliedIndex.rawValue
        token = SimpleToken(secret: "secret", entry: entry).text
    }

    private func use() -> String? { lone.member.user(ofSimpleToken: token) }

    @Test func `a token's digest from the Raft log is not accepted as a token`() {
        let digest = SimpleToken.digest(of: "secret")
        for secret in [digest, String(digest.suffix(64))] {
            let text = SimpleToken(secret: secret, entry: entry).text
            #expect(lone.member.user(ofSimpleToken: text) == nil)
        }
        #expect(use() == "u")
    }

    @Test(arguments: [(0, true), (4_000, false), (60_000, false)] as [(Int, Bool)])
    func `a token keeps only the rest of its TTL across a restart`(age: Int, isValid: Bool) throws {
        #expect(use() == "u")
        lone.tick(40)
        let table = lone.member.loginTable
        try lone.restart()
        #expect(use() == nil)
        #expect(lone.member.merge(table, ageMilliseconds: age))
        lone.tick(40)
        #expect((use() != nil) == isValid)
    }

    @Test func `only using a token extends its TTL`() {
        #expect(lone.member.loginTable.logins.isEmpty)
        #expect(use() == "u")
        for _ in 0...100 {
            #expect(lone.member.merge(lone.member.loginTable, ageMilliseconds: 0))
            lone.tick()
        }
        #expect(use() == nil)
    }

    @Test(arguments: ["password", "deletion", "disabling"])
    func `merging an older list of auth tokens does not revive an invalidated token`(cause: String)
        throws
    {
        #expect(use() == "u")
        let table = lone.member.loginTable
        _ = try lone.propose { request in
            request.header.username = "root"
            request.header.authRevision = table.authRevision
            switch cause {
            case "password": request.authUserChangePassword.name = "u"
            case "deletion": request.authUserDelete.name = "u"
            default: request.authDisable = AuthDisableRequest()
            }
        }
        #expect(!lone.member.merge(table, ageMilliseconds: 0))
        #expect(use() == nil)
    }

    @Test func `a member refuses a list of auth tokens from another cluster`() throws {
        #expect(use() == "u")
        var table = lone.member.loginTable
        table.clusterID ^= 1
        try lone.restart()
        #expect(!lone.member.merge(table, ageMilliseconds: 0))
        #expect(use() == nil)
    }
}
