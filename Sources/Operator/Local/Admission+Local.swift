package import Controller
import MemberClient
import NIOPosix

extension Admission {
    /// Reaches the members over the network.
    package init(programs: any ProgramStore) {
        let members = EtcdMembers(group: MultiThreadedEventLoopGroup.singleton)
        self.init(programs: programs, members: members)
    }
}
