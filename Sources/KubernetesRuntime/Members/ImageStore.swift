package import ClusterAPI
package import Controller
import Crypto
import Hex
package import Planning

/// Names member binaries by the image that holds them.
package struct ImageStore: ProgramStore {
    package let embeddedPath: String

    /// - Parameter image: The image of new clusters, and of those that are asked to restart.
    package init(image: String) {
        embeddedPath = image
    }
}
