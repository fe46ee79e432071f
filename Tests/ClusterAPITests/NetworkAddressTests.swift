import ClusterAPI
import Testing

@Suite struct NetworkAddressTests {
    @Test(arguments: [
        ("10.0.0.1", "10.0.0.1"), ("::1", "::1"), ("[::1]", "::1"), ("0:0:0:0:0:0:0:1", "::1"),
        ("FD00:0000:0:1:0:0:0:0A", "fd00:0:0:1::a"), ("1:0:0:2:3:0:0:4", "1::2:3:0:0:4"),
        ("1:2:3:4:5:6:0:8", "1:2:3:4:5:6:0:8"), ("fd00::", "fd00::"), ("localhost", "localhost"),
        ("DB-1.Example.com", "db-1.example.com"), ("3f2a9c", "3f2a9c"),
        ("::ffff:a00:1", "::ffff:a00:1"), ("::1:2", "::1:2"),
    ])
    func `an address has one canonical spelling and matches the CRD pattern`(
        given: String,
        canonical: String
    ) throws {
        #expect(try NetworkAddress(parsing: given).text == canonical)
        let pattern = try Regex(try #require(TextRule.address.pattern))
        #expect(given.wholeMatch(of: pattern) != nil)
    }

    @Test(arguments: [
        ("0.0.0.0", "wildcard"), ("[::]", "wildcard"), ("fe80::1", "link-local"),
        ("localhost:2379", "basePort"), ("[::1]:2379", "basePort"), ("10.0.0.1/8", "prefix"),
    ])
    func `an unusable address is refused with the reason`(given: String, hint: String) {
        let error = #expect(throws: ValueError.self) { try NetworkAddress(parsing: given) }
        #expect(error?.hint.contains(hint) == true)
    }

    @Test(arguments: [
        "", "1::2::3", ":::1", "[::1", "1:2:3", "::+1", "10.0.0", "+1.2.3.4", "a..b",
        "::ffff:10.0.0.1", "::1\0x", "fd00::1%eth0", "::00001", "010.0.0.1",
    ])
    func `a malformed address is refused`(given: String) {
        #expect(!TextRule.address.accepts(given))
    }
}
