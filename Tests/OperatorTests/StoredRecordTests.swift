import Planning
import StateFiles
import Testing

@Suite struct StoredRecordTests {
    @Test func `unmanaged voters keep their stored key, and member IDs are plain strings`() throws {
        var record = Sample.record(phase: .bootstrapped)
        record.unmanagedVoters = [UnmanagedVoter(id: "f8", name: "infra", clientURLs: [])]
        let bytes = JSON.encode(record, pretty: false)
        let text = String(decoding: bytes, as: UTF8.self)
        #expect(text.contains(#""strangers":[{"clientURLs":[],"id":"f8","name":"infra"}]"#))
        let decoded = try JSON.decode(ClusterRecord.self, from: bytes)
        #expect(decoded.unmanagedVoters == record.unmanagedVoters)
    }
}
