import Adapters
import ClusterAPI

/// What `undelete` needs to know about a stored Kubernetes object. An encrypted one shows only its
/// `encryption`.
package struct RegistryObject {
    struct Owner: Hashable, Decodable {
        let apiVersion: String
        let kind: String
        let name: String
        let uid: String
    }

    struct Volume {
        /// Whether Kubernetes erases the disk once the claim is gone.
        var isReclaimed: Bool
        let claim: RegistryKey?
        /// Nil until the volume is bound.
        let claimUID: String?
    }

    private static let reclaimPolicyField: [UInt64] = [2, 5]

    /// The prefix that names the provider and its key, such as `k8s:enc:aescbc:v1:key1`. Empty for
    /// a plain value.
    let encryption: String
    /// Whether `metadata.deletionTimestamp` is set; nil if the value is not readable.
    private(set) var isTerminating: Bool?
    private(set) var uid: String?
    private(set) var createdSeconds: Int64?
    private(set) var owners: [Owner] = []
    var volume: Volume?
    /// A Service's cluster IPs and node ports, such as `node port 30080`.
    private(set) var addresses: [String] = []
    /// The version in which a custom object is stored.
    private(set) var version: String?
    /// The versions and names that a CRD defines.
    private(set) var definition: (versions: [String], names: [String])?

    package init(_ bytes: [UInt8], of key: RegistryKey) {
        encryption = Self.encryption(of: bytes)
        if let value = RegistryValue(bytes) {
            read(value, of: key)
        } else if bytes.first == UInt8(ascii: "{") {
            readJSON(bytes, of: key)
        }
    }

    var isReadable: Bool { isTerminating != nil }

    /// A readable PersistentVolume's value with the reclaim policy `Retain`.
    static func retained(_ volume: [UInt8]) -> [UInt8] {
        RegistryValue(volume)?.replacing(reclaimPolicyField, with: "Retain") ?? volume
    }

    private mutating func read(_ value: RegistryValue, of key: RegistryKey) {
        guard let meta = value.messages([1]).last else { return }
        isTerminating = !meta.messages([9]).isEmpty
        uid = meta.text([5])
        createdSeconds = meta.numbers([8, 1]).last
        owners = meta.messages([13]).map { owner in
            Owner(
                apiVersion: owner.text([5]) ?? "",
                kind: owner.text([1]) ?? "",
                name: owner.text([3]) ?? "",
                uid: owner.text([4]) ?? ""
            )
        }
        if key.isVolume {
            let claim = "\(value.text([2, 4, 2]) ?? "")/\(value.text([2, 4, 3]) ?? "")"
            volume = Volume(
                isReclaimed: ["Delete", "Recycle"].contains(value.text(Self.reclaimPolicyField)),
                claim: RegistryKey(resource: "persistentvolumeclaims", name: claim),
                claimUID: value.text([2, 4, 4])
            )
        } else if key.resource == "services" {
            let ips = Set(value.texts([2, 3]) + value.texts([2, 18])).subtracting(["None"])
            let ports = Set(value.numbers([2, 1, 5]) + value.numbers([2, 12])).subtracting([0])
            addresses = ips.sorted().map { "cluster IP \($0)" }
            addresses += ports.sorted().map { "node port \($0)" }
        }
    }

    private struct CustomObject: Decodable {
        struct Meta: Decodable {
            let uid: String?
            let creationTimestamp: String?
            let deletionTimestamp: String?
            let ownerReferences: [Owner]?
        }

        let apiVersion: String?
        let metadata: Meta
    }

    private struct Definition: Decodable {
        struct Spec: Decodable {
            struct Version: Decodable { let name: String }

            struct Names: Decodable {
                let kind: String
                let singular: String?
                let shortNames: [String]?
            }

            let versions: [Version]
            let names: Names
        }

        let spec: Spec
    }

    /// JSON of another shape counts as not readable.
    private mutating func readJSON(_ bytes: [UInt8], of key: RegistryKey) {
        guard let object = try? JSON.decode(CustomObject.self, from: bytes) else { return }
        isTerminating = object.metadata.deletionTimestamp != nil
        uid = object.metadata.uid
        createdSeconds = object.metadata.creationTimestamp.flatMap { Timestamp($0) }?.seconds
        owners = object.metadata.ownerReferences ?? []
        version = object.apiVersion?.split(separator: "/").last.map { String($0) }
        guard key.resource == RegistryKey.definitions,
            let spec = try? JSON.decode(Definition.self, from: bytes).spec
        else { return }
        let names: [String?] = [spec.names.kind, spec.names.singular]
        definition = (
            spec.versions.map(\.name), names.compactMap(\.self) + (spec.names.shortNames ?? [])
        )
    }

    /// The value is `k8s:enc:PROVIDER:VERSION:KEY:` and the ciphertext.
    package static func encryption(of bytes: [UInt8]) -> String {
        guard bytes.starts(with: "k8s:enc:".utf8) else { return "" }
        let colon = UInt8(ascii: ":")
        let parts: [String] = bytes.prefix(300)
            .split(separator: colon, maxSplits: 7, omittingEmptySubsequences: false).dropLast()
            .map { String(decoding: $0, as: UTF8.self) }
        // k3s and RKE2 name a key after a time, as in aescbckey-2026-11-22T10:15:00Z.
        let hasTime =
            parts.count == 7 && parts[4].dropLast(2).last == "T" && parts[5].count == 2
            && Int(parts[5]) != nil
        return parts.prefix(hasTime ? 7 : 5).joined(separator: ":")
    }
}
