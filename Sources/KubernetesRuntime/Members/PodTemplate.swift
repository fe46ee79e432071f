package import ClusterAPI
import Crypto
import Hex
import KubernetesAPI
package import Planning

/// The part of a member's configuration that only a new Pod can change.
package struct PodTemplate: Hashable, Sendable {
    package let image: String
    package let settings: ClusterSpec.Pod
    package let incarnation: Int

    /// - Parameter defaultImage: Used until some member has a recorded configuration.
    package init(of member: ClusterRecord.Member, in record: ClusterRecord, defaultImage: String) {
        incarnation = record.incarnation
        let others: [LaunchRecord] = record.staying.compactMap { $0.lastGood ?? $0.launch }
        let own: LaunchRecord? = member.next ?? member.launch
        if let launch = own ?? others.last {
            image = launch.program
            let isNew = !member.isVoter && !member.launched
            settings = isNew ? record.podForNewMembers : (launch.pod ?? ClusterSpec.Pod())
        } else {
            image = defaultImage
            settings = record.applied.spec.pod
        }
    }

    /// Covers the inputs rather than the rendered Pod, so an operator upgrade recreates no Pod.
    package var fingerprint: String {
        let text = "\(image)\n\(incarnation)\n\(Object(settings.tree).json)"
        return String(sha256(of: text).prefix(16))
    }
}

func sha256(of text: String) -> String {
    hexadecimal(SHA256.hash(data: Array(text.utf8)))
}
