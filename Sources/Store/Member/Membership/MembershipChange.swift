package import EtcdProto
import Raft

/// A membership change, as carried by a Raft conf change.
package enum MembershipChange: Hashable, Sendable {
    /// A new voter or, with `isLearner`, a learner.
    case add(MemberInfo)
    case promote(MemberID)
    case remove(MemberID)
    /// Changes only the member's peer URLs.
    case update(MemberInfo)

    package var member: MemberID {
        switch self {
        case .add(let member), .update(let member): member.id
        case .promote(let id), .remove(let id): id
        }
    }
}

extension MembershipChange {
    /// The conf change to be proposed, with the context that etcd writes.
    func confChange(id: UInt64) -> ConfChange {
        switch self {
        case .add(let member):
            ConfChange(
                id: id,
                kind: member.isLearner ? .addLearnerNode : .addNode,
                node: member.id.node,
                context: MembershipChange.context(member, isPromote: false)
            )
        case .promote(let member):
            ConfChange(
                id: id,
                kind: .addNode,
                node: member.node,
                context: MembershipChange.context(
                    MemberInfo(id: member, peerURLs: []),
                    isPromote: true
                )
            )
        case .remove(let member):
            ConfChange(id: id, kind: .removeNode, node: member.node)
        case .update(let member):
            ConfChange(id: id, kind: .updateNode, node: member.id.node, context: member.json)
        }
    }

    /// Decodes a conf change. Its context must describe the node that it names.
    init(_ change: ConfChange) throws(JSONError) {
        guard change.kind != .removeNode else {
            self = .remove(change.node.member)
            return
        }
        let context = try decodeJSON(MemberInfo.Fields.self, from: change.context)
        var member = MemberInfo(context)
        guard member.id.node == change.node else {
            throw JSONError(
                reason: "configuration change for node \(change.node) describes member \(member.id)"
            )
        }
        if change.kind == .updateNode {
            self = .update(member)
        } else if context.isPromote == true {
            self = .promote(member.id)
        } else {
            member.isLearner = change.kind == .addLearnerNode
            self = .add(member)
        }
    }

    private static func context(_ member: MemberInfo, isPromote: Bool) -> [UInt8] {
        var writer = JSONWriter()
        member.write(into: &writer)
        writer.field("isPromote", isPromote)
        return writer.finished()
    }
}
