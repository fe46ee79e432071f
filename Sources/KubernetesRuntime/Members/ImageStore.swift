package import ClusterAPI
package import Controller

/// Names member binaries by the image that holds them. Pinning records the image's name.
package struct ImageStore: ProgramStore {
    package let embeddedPath: String

    /// - Parameter image: The image of new clusters, and of those that are asked to restart.
    package init(image: String) {
        embeddedPath = image
    }

    package func path(of engine: ClusterSpec.Engine) -> String { embeddedPath }

    /// The operator cannot run an image. `etcd-member` speaks this minor version.
    package func version(of source: String) async throws(OperatorError) -> EtcdVersion {
        EtcdVersion(3, 5)
    }

    package func pin(_ source: String) throws(OperatorError) -> PinnedBinary {
        PinnedBinary(program: source, sha256: sha256(of: source))
    }

    package func path(of pinned: PinnedBinary, from source: String) throws(OperatorError) -> String
    {
        pinned.program
    }
}
