package import EtcdProto
package import Raft

/// The members that `--initial-cluster` names, with the ids that follow from it.
///
/// Every founding member derives the same IDs from the same flags, by etcd's rule:
///
///     member id  = first 8 bytes of SHA-1(sorted peer URLs, joined + token)
///     cluster id = first 8 bytes of SHA-1(8-byte member ids in ascending order)
///
/// so that `default=http://localhost:2380` with the token `etcd-cluster` is member
/// 8e9e05c52164694d of cluster cdf818194e3a8c32. All numbers are big-endian.
package struct InitialCluster: Hashable, Sendable {
    package let token: String
    /// Sorted by ID. No ID is zero, and no URL appears twice.
    package let members: [MemberInfo]
    package let clusterID: ClusterID

    /// Reads `name=url,name=url`; a name may come several times, once for each of its URLs.
    package init(parsing text: String, token: String) throws(ClusterConfigurationError) {
        var names: [String] = []
        var urls: [String: [String]] = [:]
        for item in text.split(separator: ",") {
            let parts = item.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let name = String(parts[0])
            if urls[name] == nil { names.append(name) }
            urls[name, default: []].append(parts.count > 1 ? String(parts[1]) : "")
        }
        guard !names.isEmpty else {
            throw ClusterConfigurationError("--initial-cluster lists no members")
        }
        var members: [MemberInfo] = []
        for name in names {
            let sorted = try ClusterURL.sorted(urls[name] ?? [])
            let id = InitialCluster.memberID(peerURLs: sorted, token: token)
            members.append(MemberInfo(id: id, peerURLs: sorted, name: name))
        }
        try self.init(members: members, token: token, text: text)
    }

    private init(
        members: [MemberInfo],
        token: String,
        text: String
    ) throws(ClusterConfigurationError) {
        let sorted = members.sorted { $0.id < $1.id }
        for (member, next) in zip(sorted, sorted.dropFirst()) where member.id == next.id {
            throw ClusterConfigurationError("member exists with identical ID \(member.id)")
        }
        let urls = sorted.flatMap(\.peerURLs)
        guard Set(urls).count == urls.count else {
            throw ClusterConfigurationError("initial cluster \(text) has duplicate url")
        }
        guard sorted.allSatisfy({ $0.id != .none }) else {
            throw ClusterConfigurationError("cannot use 0 as member id")
        }
        self.members = sorted
        self.token = token
        self.clusterID = InitialCluster.clusterID(of: sorted.map(\.id))
    }

    package func member(named name: String) -> MemberInfo? {
        members.first { $0.name == name }
    }

    /// The ID that etcd assigns to a member with these URLs. For a member added to a running
    /// cluster the time is hashed too, so that a removed member can rejoin under a new ID.
    package static func memberID(
        peerURLs: [String],
        token: String,
        addedAtUnixSeconds: Int64? = nil
    ) -> MemberID {
        var text = peerURLs.sortedByBytes().joined() + token
        if let addedAtUnixSeconds { text += String(addedAtUnixSeconds) }
        return MemberID(rawValue: SHA1.id(of: Array(text.utf8)))
    }

    static func clusterID(of members: [MemberID]) -> ClusterID {
        ClusterID(rawValue: SHA1.id(of: members.sorted().flatMap(\.rawValue.bigEndianBytes)))
    }
}

// Validation against the other flags and against an existing cluster.
extension InitialCluster {
    /// Returns the local member, whose URLs in `--initial-cluster` must match the advertised ones.
    package func localMember(
        named name: String,
        advertising peerURLs: [String]
    ) throws(ClusterConfigurationError) -> MemberInfo {
        guard let member = member(named: name) else {
            throw ClusterConfigurationError(
                "couldn't find local name \"\(name)\" in the initial cluster configuration"
            )
        }
        let advertised = try ClusterURL.sorted(peerURLs)
        let missing = member.peerURLs.filter { !advertised.contains($0) }
        guard missing.isEmpty else {
            throw ClusterConfigurationError(
                "--initial-cluster has \(InitialCluster.text(name, missing)) but missing from "
                    + "--initial-advertise-peer-urls=\(advertised.joined(separator: ","))"
            )
        }
        let surplus = advertised.filter { !member.peerURLs.contains($0) }
        guard surplus.isEmpty else {
            throw ClusterConfigurationError(
                "--initial-advertise-peer-urls has \(surplus.joined(separator: ",")) but missing "
                    + "from --initial-cluster=\(InitialCluster.text(name, member.peerURLs))"
            )
        }
        return member
    }

    /// Returns the ID that the running cluster assigned to the named member. Both lists must hold
    /// the same members, matched by peer URLs.
    package func idOfMember(
        named name: String,
        in existing: [MemberInfo]
    ) throws(ClusterConfigurationError) -> MemberID {
        guard existing.count == members.count else {
            throw ClusterConfigurationError(
                "error validating peerURLs: member count is unequal"
                    + " (\(members.count) in --initial-cluster, \(existing.count) in the cluster)"
            )
        }
        var found: MemberID?
        for member in existing {
            let urls = member.peerURLs.sortedByBytes()
            guard let local = members.first(where: { $0.peerURLs == urls }) else {
                throw ClusterConfigurationError(
                    "error validating peerURLs: no match found for existing member "
                        + "(\(member.id), \(urls.joined(separator: ",")))"
                )
            }
            if local.name == name { found = member.id }
        }
        guard let found else {
            throw ClusterConfigurationError(
                "couldn't find local name \"\(name)\" in the initial cluster configuration"
            )
        }
        return found
    }

    private static func text(_ name: String, _ urls: [String]) -> String {
        urls.map { "\(name)=\($0)" }.joined(separator: ",")
    }
}

// The initial log of every founding member.
extension InitialCluster {
    /// One committed `AddNode` per member, in ID order, at term 1. All founding members write the
    /// same entries, so they agree without communicating.
    package var bootstrapEntries: [Entry] {
        members.enumerated().map { position, member in
            let change = ConfChange(
                kind: .addNode,
                node: member.id.node,
                context: member.json
            )
            return Entry(
                term: Term(rawValue: 1),
                index: LogIndex(rawValue: UInt64(position) + 1),
                kind: .confChange,
                data: change.encoded()
            )
        }
    }

    /// A hard state in which all bootstrap entries are committed.
    package var bootstrapState: HardState {
        HardState(
            term: Term(rawValue: 1),
            commit: LogIndex(rawValue: UInt64(members.count))
        )
    }
}
