import Adapters
import EtcdClient
import ProcessesAndFiles
import Testing

@Suite struct CredentialsFileTests {
    @Test(arguments: ["\u{FEFF}root:a b\r\n", " root: a b \n\t\n"])
    func `stray white space in a credentials file is not part of the name or password`(text: String)
    {
        let user = etcdUser(inFile: Array(text.utf8))
        #expect(user?.name == "root")
        #expect(user?.password == "a b")
    }

    @Test func `a credentials line is also kept untrimmed, in case the password ends with a space`()
    {
        #expect(etcdUser(inFile: Array("root:a \n".utf8))?.untrimmedLine == "root:a ")
    }
}
