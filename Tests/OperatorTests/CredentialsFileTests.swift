import Adapters
import EtcdClient
import Machine
import Testing

@Suite struct CredentialsFileTests {
    @Test(arguments: ["\u{FEFF}root:a b\r\n", " root: a b \n\t\n"])
    func `stray white space is not part of the user`(text: String) {
        let user = etcdUser(inFile: Array(text.utf8))
        #expect(user?.name == "root")
        #expect(user?.password == "a b")
    }

    @Test func `a password that ends with a space is kept for a second attempt`() {
        #expect(etcdUser(inFile: Array("root:a \n".utf8))?.untrimmedLine == "root:a ")
    }
}
