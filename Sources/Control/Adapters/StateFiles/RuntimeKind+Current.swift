package import ClusterAPI
import Libc

extension RuntimeKind {
    /// Where this process runs, for the words of its messages.
    package static let current = RuntimeKind(environment: { environment($0) })
}
