package import Adapters
package import ClusterAPI
package import ClusterModel
package import Controller

/// The cluster record as a member's agent gets it.
///
/// An agent outlives an upgrade of the operator, and must then serve a record that it could not
/// decode. So it gets only a few plain fields, and stores its copy as opaque bytes.
package struct AgentRecord: VolumeRecord {
    /// What the operator derives from the record.
    private struct Derived: Sendable, Codable {
        var intent = VolumeIntent()
        /// The content of `record.json`, in the commands that write it.
        var copy: String?
    }

    package let uid: String
    package let cluster: ClusterName
    package let clusterID: String
    package let volumeOwners: [VolumeOwner]
    private var derived = Derived()

    package init(_ record: ClusterRecord) {
        uid = record.uid
        cluster = record.cluster
        clusterID = record.clusterID
        volumeOwners = record.volumeOwners
        derived.intent = record.volumeIntent
    }

    /// For a command that writes the volume's copy of the record.
    package init(copying record: ClusterRecord) {
        self.init(record)
        derived.copy = String(decoding: StateFile.encode(record.copyForVolumes), as: UTF8.self)
    }

    package var storagePaths: [String] { [] }

    package var volumeIntent: VolumeIntent { derived.intent }

    /// The content of `record.json`.
    package func copy() throws(OperatorError) -> [UInt8] {
        guard let text = derived.copy else {
            throw OperatorError(.usage, "the order lacks the record's copy")
        }
        return Array(text.utf8)
    }
}

extension AgentRecord: Codable {
    /// The fields of a volume's `record.json`, with an empty intent.
    package struct Stored: Decodable {
        package let record: AgentRecord

        package init(from decoder: any Decoder) throws {
            record = try AgentRecord(fields: decoder.container(keyedBy: Key.self))
        }
    }

    fileprivate enum Key: String, CodingKey {
        case uid, namespace, name, clusterID, members
        case derived = "forAgent"
    }

    fileprivate init(fields: KeyedDecodingContainer<Key>) throws {
        uid = try fields.decode(String.self, forKey: .uid)
        cluster = ClusterName(
            namespace: try fields.decode(String.self, forKey: .namespace),
            name: try fields.decode(String.self, forKey: .name)
        )
        clusterID = try fields.decode(String.self, forKey: .clusterID)
        volumeOwners = try fields.decode([VolumeOwner].self, forKey: .members)
    }

    package init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: Key.self)
        try self.init(fields: fields)
        derived = try fields.decode(Derived.self, forKey: .derived)
    }

    package func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: Key.self)
        try fields.encode(uid, forKey: .uid)
        try fields.encode(cluster.namespace, forKey: .namespace)
        try fields.encode(cluster.name, forKey: .name)
        try fields.encode(clusterID, forKey: .clusterID)
        try fields.encode(volumeOwners, forKey: .members)
        try fields.encode(derived, forKey: .derived)
    }
}
