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
        var bigEndian: [UInt8] = []
        for unit in text.utf16 { bigEndian += [UInt8(unit >> 8), UInt8(unit & 0xFF)] }
        for bytes in [Array(text.utf8), littleEndian, bigEndian] {
            _ = try disk.file("/keys", bytes)
            let ring = try KeyRing(readingFrom: "/keys", on: disk)
            #expect(ring.sealingKey == expected)
        }
    }

    @Test func `a key file in another encoding is refused with the line`() throws {
        let disk = MemoryDisk()
        let key = Array("\(String(repeating: "A", count: 43))=\r\n# caf".utf8)
        _ = try disk.file("/keys", key + [0xE9])
        let error = #expect(throws: StoreError.self) { try KeyRing(readingFrom: "/keys", on: disk) }
        #expect(error?.description.contains("/keys: line 2 is not UTF-8 text") == true)
    }

    @Test(arguments: [
        ("aws_access_key_id", "\"hidden\""), ("aws_secret_access_key", "'hidden'"),
        ("aws_session_token", "\"hidden\""),
    ])
    func `a quoted value in an AWS credentials file is named, but not shown`(
        setting: String,
        value: String
    ) throws {
        let text = "aws_access_key_id = AK\naws_secret_access_key = SK\n\(setting) = \(value)\n"
        let error = try #require(throws: StoreError.self) { try keys(in: text) }
        #expect(error.description.contains("\(setting) of profile default in /aws is in quotes"))
        #expect(!error.description.contains("hidden"))
    }

    @Test func `a quote that does not enclose an AWS key is part of it`() throws {
        let found = try keys(in: "aws_access_key_id = AK\naws_secret_access_key = \"S'K\n")
        #expect(found.secretKey == "\"S'K")
    }

    private func keys(in text: String) throws -> S3Credentials.ResolvedCredentials {
        let disk = MemoryDisk()
        _ = try disk.file("/aws", Array(text.utf8))
        return try S3Credentials(file: "/aws", on: disk, variable: { _ in nil }, now: { noon })
            .current(region: "eu-central-1")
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
