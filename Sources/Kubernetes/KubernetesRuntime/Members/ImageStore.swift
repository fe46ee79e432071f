package import ClusterAPI
import ClusterModel
package import Controller
import KubernetesModel

/// Names member binaries by the images that hold them (`MemberImages`). Pinning records the names.
package struct ImageStore: BinaryStore {
    package let embeddedPath: String

    /// - Parameter image: The image for new clusters, and for clusters that are asked to restart.
    package init(image: String) {
        embeddedPath = image
    }

    package func path(of engine: ClusterSpec.Engine) -> String {
        MemberImages(agent: embeddedPath, engine: engine).program
    }

    package func path(for spec: ClusterSpec) -> String {
        MemberImages(agent: spec.image ?? embeddedPath, engine: spec.engine).program
    }

    /// Upstream etcd keeps its image.
    package func currentPath(insteadOf old: PinnedBinary) -> String {
        var images = MemberImages(program: old.program)
        images.agent = embeddedPath
        return images.program
    }

    /// The operator cannot run an image. Each Pod checks that its etcd has the stated version.
    package func version(of source: String) async throws(OperatorError) -> EtcdVersion {
        guard let version = MemberImages(program: source).etcd?.version else {
            // The version that `etcd-member` implements.
            return EtcdVersion(3, 5)
        }
        guard let stated = EtcdVersion(version) ?? EtcdVersion("\(version).0") else {
            throw OperatorError(.refused, "\(version) is not an etcd version", at: source)
        }
        return stated
    }

    package func pin(_ source: String) throws(OperatorError) -> PinnedBinary {
        PinnedBinary(program: source, sha256: sha256(of: source))
    }

    package func path(of pinned: PinnedBinary, from source: String) throws(OperatorError) -> String
    {
        pinned.program
    }
}
