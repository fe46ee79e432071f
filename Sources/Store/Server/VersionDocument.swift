import FoundationEssentials
package import Member

/// The `/version` response on both ports: `{"etcdserver":"3.5.0","etcdcluster":"3.5.0"}`. From 3.6
/// on it also has the storage version: `,"storage":"3.6.0"`.
package enum VersionDocument {
    package static func text(_ announced: AnnouncedVersion, _ member: Member) -> String {
        let cluster = member.membership.clusterVersion?.description ?? "not_decided"
        var fields = [("etcdserver", announced.client.description), ("etcdcluster", cluster)]
        if announced.client >= .firstWithSchema {
            fields.append(("storage", member.storageVersion?.description ?? "unknown"))
        }
        return "{" + fields.map { "\"\($0)\":\"\($1)\"" }.joined(separator: ",") + "}"
    }

    /// The `etcdcluster` of a peer's response; nil while it is undecided.
    package static func clusterVersion(in body: [UInt8]) -> ServerVersion? {
        fields(in: body)?.etcdcluster.flatMap { ServerVersion($0) }
    }

    /// The `etcdserver` of a peer's response.
    package static func serverVersion(in body: [UInt8]) -> ServerVersion? {
        fields(in: body)?.etcdserver.flatMap { ServerVersion($0) }
    }

    private struct Fields: Decodable {
        let etcdserver, etcdcluster: String?
    }

    private static func fields(in body: [UInt8]) -> Fields? {
        try? JSONDecoder().decode(Fields.self, from: Data(body))
    }
}
