import ArgumentParser

/// A member, named as `MEMBER`, `CLUSTER/MEMBER` or `member/MEMBER`.
package struct MemberName: Sendable {
    package let cluster: String
    package let member: String

    /// Nil unless the member's name follows its cluster's, or has the form `CLUSTER-N`.
    package init?(_ word: String) {
        let parts = word.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        // The members of an external etcd may have any name.
        if parts.count == 2, !parts.contains(""), ListedKind(parts[0]) == nil {
            (cluster, member) = (parts[0], parts[1])
            return
        }
        guard parts.count <= 2, let name = parts.last, let dash = name.lastIndex(of: "-"),
            dash != name.startIndex, UInt(name[dash...].dropFirst()) != nil
        else { return nil }
        let isQualified = parts.count == 2 && ListedKind(parts[0]) != .members
        cluster = isQualified ? parts[0] : String(name[..<dash])
        member = name
    }

    package init(checking word: String) throws {
        guard let name = MemberName(word) else {
            throw ValidationError("expected a member, such as quickstart-1, found \"\(word)\"")
        }
        self = name
    }
}
