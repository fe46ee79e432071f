package import Controller
package import Machine
import MemberClient
import NIOPosix

extension Admission {
    /// Reaches the members over the network.
    package init(programs: any ProgramStore, of cluster: ClusterDirectory) {
        let members = EtcdMembers(of: cluster, group: MultiThreadedEventLoopGroup.singleton)
        self.init(programs: programs, members: members)
    }
}
