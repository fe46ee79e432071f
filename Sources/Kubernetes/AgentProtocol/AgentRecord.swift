package import Adapters
package import ClusterAPI
package import ClusterModel
package import Controller

/// The cluster record as a member's agent gets it.
///
/// An agent outlives an upgrade of the operator, and must then serve a record that it could not
/// decode. So it reads only a few plain fields, and stores the rest as opaque bytes.
package struct AgentRecord: VolumeRecord {
    /// What the operator derives from the record, and sends beside its fields.
    struct Derived: Sendable, Codable {
        var intent = VolumeIntent()
        /// The content of `record.json`, in the commands that write it.
        var copy: String?
    }

    package let uid: String
    package let cluster: ClusterName
    package let clusterID: String
    package let volumeOwners: [VolumeOwner]
    private(set) var derived = Derived()
    /// Nil in the agent, unless the operator is of 0.5.0, which derives nothing.
    private(set) var whole: ClusterRecord?

    package init(_ record: ClusterRecord) {
        uid = record.uid
        cluster = record.cluster
        clusterID = record.clusterID
        volumeOwners = record.volumeOwners
        derived.intent = record.volumeIntent
        whole = record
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
        if let text = derived.copy { return Array(text.utf8) }
        guard let whole else { throw OperatorError(.usage, "the order lacks the record's copy") }
        return StateFile.encode(whole.copyForVolumes)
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

    enum Key: String, CodingKey {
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
        if let derived = try fields.decodeIfPresent(Derived.self, forKey: .derived) {
            try self.init(fields: fields)
            self.derived = derived
        } else {
            self.init(try ClusterRecord(from: decoder))
        }
    }

    /// An agent of 0.5.0 decodes the whole record.
    package func encode(to encoder: any Encoder) throws {
        try whole?.encode(to: encoder)
        var fields = encoder.container(keyedBy: Key.self)
        try fields.encode(derived, forKey: .derived)
    }
}
