import ClusterAPI
import Planning

/// Clusters that somebody else has started on this machine.
extension Executor {
    /// Writes down such a cluster as it is. From then on its members are changed for ours, one at a
    /// time, as in every roll-out that cannot restart them. Nothing of theirs is touched
    /// before the record is on disk.
    func adopt(
        from endpoint: String,
        _ cluster: EtcdCluster,
        source: String,
        insteadOf planned: ClusterRecord?
    ) async throws(OperatorError) -> ClusterRecord {
        if cluster.spec.isEmbedded, await members.requiresAuthentication(at: [endpoint]) {
            let what = "cannot adopt the cluster: \(embeddedCannotJoin)"
            throw OperatorError(.refused, what, at: endpoint)
        }
        let list: MemberList
        do throws(MemberError) {
            list = try await members.list(from: endpoint)
        } catch {
            throw OperatorError(.member, "cannot adopt the cluster: \(error)", at: endpoint)
        }
        let addresses = try list.entries.map { entry throws(OperatorError) in
            try address(of: entry, at: endpoint)
        }
        for address in addresses {
            guard let why = objection(address.clientURL) else { continue }
            throw OperatorError(.refused, "cannot adopt the cluster: \(why)", at: endpoint)
        }
        let versions = try await versions(of: addresses, in: list, at: endpoint)
        try await checkEngine(cluster.spec, beside: versions)
        return try create(
            cluster,
            members: addresses.count,
            source: source,
            insteadOf: planned
        ) { $0.adopt(list, at: addresses) }
    }

    private func address(
        of entry: MemberList.Entry,
        at endpoint: String
    ) throws(OperatorError) -> ClusterRecord.Member.Address {
        let name = entry.name.isEmpty ? entry.id : entry.name
        guard !entry.isLearner, let client = entry.clientURLs.first, let peer = entry.peerURLs.first
        else {
            throw OperatorError(
                .refused,
                "cannot adopt the cluster while member \(name) is joining",
                at: endpoint,
                remedy: "start and promote the member, or remove it"
            )
        }
        guard client.hasPrefix("http://"), peer.hasPrefix("http://") else {
            throw OperatorError(
                .refused,
                "cannot adopt the cluster: member \(name) uses TLS, which is not supported yet",
                at: endpoint
            )
        }
        return .init(clientURL: client, peerURL: peer)
    }

    /// Each of them serves, and this cluster.
    private func versions(
        of addresses: [ClusterRecord.Member.Address],
        in list: MemberList,
        at endpoint: String
    ) async throws(OperatorError) -> [EtcdVersion] {
        let looks = await members.look(at: addresses.map(\.clientURL))
        for (entry, look) in zip(list.entries, looks)
        where !look.probe.isServing || look.probe.memberID != entry.id {
            throw OperatorError(
                .refused,
                "cannot adopt the cluster while member \(entry.name) is unhealthy: "
                    + look.probe.message,
                at: endpoint
            )
        }
        return looks.compactMap { $0.probe.version.flatMap { EtcdVersion($0) } }
    }

    /// Ours can take part in it.
    private func checkEngine(
        _ spec: ClusterSpec,
        beside versions: [EtcdVersion]
    ) async throws(OperatorError) {
        let version = try await programs.version(of: program(of: spec))
        let transition = Transition(
            from: spec,
            to: spec,
            running: versions,
            program: .version(version)
        )
        guard let problem = EtcdCluster.schema.problems(of: transition).first else { return }
        throw OperatorError(.refused, problem.message, at: problem.path)
    }
}
