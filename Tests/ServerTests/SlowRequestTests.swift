import EtcdProto
import TestKit
import Testing

extension RunningMembers {
    /// With a threshold of one nanosecond, every request is slow.
    @Suite(
        .timeLimit(.minutes(1)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct SlowRequestTests {
        @Test(arguments: ["", "experimental-"])
        func `slow requests are logged without values or passwords`(prefix: String) async throws {
            try await AuthCluster.with { cluster in
                let flags = ["apply", "unary-request"].map {
                    "--\(prefix)warning-\($0)-duration=1ns"
                }
                let member = try cluster.start(0, flags)
                let client = try await cluster.connect()
                #expect(try await client.put("k", #"value:"secret""#) == "OK")
                let user = #"name:"u" password:"secret""#
                _ = try await client.outcome("Auth/UserAdd", AuthUserAddRequest.self, user)
                let txn = """
                    compare{key:"k" target:VALUE value:"secret"}
                    success{request_txn{success{request_put{key:"last" value:"secret"}}}}
                    """
                #expect(try await client.outcome("KV/Txn", TxnRequest.self, txn) == "OK")
                try await eventually("the last call is logged") {
                    member.errors.contains("/etcdserverpb.KV/Txn")
                }
                let log = member.errors
                let expected = [
                    #""msg":"request stats""#, #""msg":"apply request took too long""#,
                    #""prefix":"read-only range ""#, #"put:<key:\"k\" value_size:6>"#,
                    #"request_put:<key:\"last\" value_size:6>"#, "> AuthUserAdd",
                ]
                for text in expected { #expect(log.contains(text), "\(text)") }
                // A bcrypt hash in Base64 starts with JDJ.
                #expect(!log.contains("secret") && !log.contains("JDJ"))
            }
        }
    }
}
