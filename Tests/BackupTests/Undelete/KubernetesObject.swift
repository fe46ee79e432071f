import BackupJobs

/// A Kubernetes object with the fields that `undelete` reads, and its stored form.
struct KubernetesObject: Equatable {
    struct Owner: Equatable {
        let path: String
        let uid: String
    }

    /// The key without `/registry/`.
    let path: String
    var uid = ""
    var created: Int64 = 0
    var content = ""
    var isTerminating = false
    var hasFinalizer = false
    var isLeased = false
    var owners: [Owner] = []
    /// The name of the key for encryption at rest, with its provider.
    var encryption: String?
    var reclaimPolicy = ""
    var claim: Owner?
    var clusterIP = ""
    var nodePort = 0
    /// A custom object's version, or a CRD's.
    var version = "v1"

    var key: RegistryKey { Self.key(path) }

    static func key(_ path: String) -> RegistryKey {
        guard let key = RegistryKey(path: "/registry/" + path) else {
            fatalError("bad key \(path)")
        }
        return key
    }

    var bytes: [UInt8] {
        let plain = key.resource.contains(".") ? Array(json.utf8) : protobuf
        guard let encryption else { return plain }
        return Array("k8s:enc:\(encryption):".utf8) + plain.map { ~$0 }
    }

    private var json: String {
        let references: [String] = owners.map { owner in
            let (version, kind, name) = Self.reference(to: owner)
            return #"{"apiVersion":"\#(version)","kind":"\#(kind)","name":"\#(name)","#
                + #""uid":"\#(owner.uid)"}"#
        }
        let mark = isTerminating ? #""deletionTimestamp":"2026-11-22T10:15:00Z","# : ""
        let spec = #"{"versions":[{"name":"\#(version)"}],"names":{"kind":"Database"}}"#
        return #"{"apiVersion":"example.com/\#(version)","content":"\#(content)","spec":\#(spec),"#
            + #""metadata":{\#(mark)"uid":"\#(uid)","#
            + #""ownerReferences":[\#(references.joined(separator: ","))]}}"#
    }

    private var protobuf: [UInt8] {
        var meta = field(1, key.name) + field(5, uid) + field(8, number(1, Int(created)))
        if isTerminating { meta += field(9, number(1, 1)) }
        if hasFinalizer { meta += field(14, "example.com/hold") }
        meta += field(12, content)
        for owner in owners {
            let (version, kind, name) = Self.reference(to: owner)
            meta += field(
                13,
                field(1, kind) + field(3, name) + field(4, owner.uid) + field(5, version)
            )
        }
        var spec: [UInt8] = []
        if key.resource == "services" {
            spec = field(1, number(3, 80) + number(5, nodePort)) + field(3, clusterIP)
        } else if key.resource == "persistentvolumes" {
            if let claim {
                let key = Self.key(claim.path)
                spec = field(
                    4,
                    field(2, key.namespace ?? "") + field(3, key.name) + field(4, claim.uid)
                )
            }
            spec += field(5, reclaimPolicy) + field(6, "standard")
        }
        let envelope = field(1, field(1, "v1")) + field(2, field(1, meta) + field(2, spec))
        return Array("k8s\0".utf8) + envelope + field(4, "")
    }

    private static func reference(to owner: Owner) -> (String, String, String) {
        let key = key(owner.path)
        let words = key.resource.split(separator: ".", maxSplits: 1)
        let version = words.count == 2 ? "\(words[1])/v1" : "v1"
        return (version, String(words[0].dropLast()), key.name)
    }

    private func varint(_ value: Int) -> [UInt8] {
        value < 0x80 ? [UInt8(value)] : [UInt8(value & 0x7F | 0x80)] + varint(value >> 7)
    }

    private func number(_ field: Int, _ value: Int) -> [UInt8] {
        varint(field << 3) + varint(value)
    }

    private func field(_ number: Int, _ content: [UInt8]) -> [UInt8] {
        varint(number << 3 | 2) + varint(content.count) + content
    }

    private func field(_ number: Int, _ text: String) -> [UInt8] { field(number, Array(text.utf8)) }
}
