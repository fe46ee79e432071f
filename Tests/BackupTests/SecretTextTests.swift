import Backup
import ClusterAPI
import DiskIO
import StorageDoubles
import Testing

@Suite struct SecretTextTests {
    @Test
    func `an encryption key file is read despite a byte order mark, CRLF or UTF-16 encoding`()
        throws
    {
        let disk = MemoryDisk()
        let expected = try disk.ring(0).sealingKey
        let text = "\u{FEFF}\(String(repeating: "A", count: 43))= \r\n"
        var littleEndian: [UInt8] = []
        for unit in text.utf16 { littleEndian += [UInt8(unit & 0xFF), UInt8(unit >> 8)] }
        for bytes in [Array(text.utf8), littleEndian] {
            _ = try disk.file("/keys", bytes)
            let ring = try KeyRing(readingFrom: "/keys", on: disk)
            #expect(ring.sealingKey == expected)
        }
    }

    @Test
    func `whitespace and line breaks around AWS keys in the environment are ignored`() throws {
        let variables = [
            "AWS_ACCESS_KEY_ID": " AK\n", "AWS_SECRET_ACCESS_KEY": "SK\r\n",
            "AWS_SESSION_TOKEN": "\n", "AWS_EC2_METADATA_DISABLED": "true",
        ]
        let credentials = S3Credentials(
            file: nil,
            on: MemoryDisk(),
            variable: { variables[$0] },
            now: { noon }
        )
        let found = try credentials.current(region: "eu-central-1")
        #expect(found == S3Credentials.ResolvedCredentials(accessKey: "AK", secretKey: "SK"))
    }
}
