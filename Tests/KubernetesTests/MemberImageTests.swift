import ClusterAPI
import ClusterModel
import Controller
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

    @Test func `members that left a pinned image below the floor are named`() {
        var record = AgentFixture.record()
        (record.accepted.spec.image, record.applied.spec.image) = ("old", "old")
        record.members[0].launch = MemberLaunchConfig(program: "old", sha256: "", arguments: [])
        #expect(record.warning(ofImagesOtherThan: "new") == nil)
        record.members[0].launch?.program = "new"
        let warning = record.warning(ofImagesOtherThan: "new")
        #expect(warning?.hasSuffix("update or remove spec.image") == true)
    }

    @Test func `upstream etcd keeps its image when its agent gets the operator's`() {
        let old = PinnedBinary(program: "old etcd:3.6 3.6", sha256: "")
        #expect(ImageStore(image: "new").currentPath(insteadOf: old) == "new etcd:3.6 3.6")
    }
}
