import ClusterAPI
import ClusterModel
import KubernetesRuntime
import Testing

@Suite struct MemberImageTests {
    @Test func `the status warns of members whose image is not the operator's, unless pinned`() {
        var record = AgentFixture.record()
        #expect(record.warning(ofImagesOtherThan: "new") == nil)
        record.members[0].launch = MemberLaunchConfig(program: "old", sha256: "", arguments: [])
        #expect(record.warning(ofImagesOtherThan: "old") == nil)
        let warning = record.warning(ofImagesOtherThan: "new")
        #expect(warning?.hasPrefix("members run the image old, and the operator new;") == true)
        record.accepted.spec.image = "old"
        #expect(record.warning(ofImagesOtherThan: "new") == nil)
    }
}
