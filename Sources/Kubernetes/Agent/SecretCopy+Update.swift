import Adapters
import AgentProtocol
import ClusterAPI
import Controller
import DiskIO

extension SecretCopy {
    /// Writes the copy if the Secret has changed, and deletes it if the key is gone.
    func update(on disk: any Disk) throws(OperatorError) {
        let wanted: [UInt8]
        do throws(OperatorError) {
            wanted = try content(on: disk)
        } catch {
            if error.code == .notFound {
                try onDisk { () throws(DiskError) in try disk.removeAll(path) }
            }
            throw error
        }
        try disk.update(path, to: wanted)
    }

    private func content(on disk: any Disk) throws(OperatorError) -> [UInt8] {
        if let key = reference.key { return try value(of: key, on: disk) }
        let text = try service == .azure ? azureVariables(on: disk) : awsProfile(on: disk)
        return Array(text.utf8)
    }

    private func awsProfile(on disk: any Disk) throws(OperatorError) -> String {
        var keys = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]
        if try has("AWS_SESSION_TOKEN", on: disk) { keys.append("AWS_SESSION_TOKEN") }
        var profile = "[default]\n"
        for key in keys { profile += "\(key.lowercased()) = \(try word(of: key, on: disk))\n" }
        return profile
    }

    private func azureVariables(on disk: any Disk) throws(OperatorError) -> String {
        let keys = [
            "AZURE_STORAGE_KEY", "AZURE_STORAGE_SAS_TOKEN", "AZURE_STORAGE_CONNECTION_STRING",
        ]
        var lines = ""
        for key in keys where try has(key, on: disk) {
            lines += "\(key)=\(try word(of: key, on: disk))\n"
        }
        if !lines.isEmpty { return lines }
        // etcd-druid's name for the account key.
        guard try has("storageKey", on: disk) else { throw missing(keys.joined(separator: " or ")) }
        return "AZURE_STORAGE_KEY=\(try word(of: "storageKey", on: disk))\n"
    }

    private func has(_ key: String, on disk: any Disk) throws(OperatorError) -> Bool {
        try onDisk { () throws(DiskError) in try disk.status("\(mountPath)/\(key)") } != nil
    }

    /// A value that was made with `echo` ends in a newline.
    private func word(of key: String, on disk: any Disk) throws(OperatorError) -> String {
        String(decoding: try value(of: key, on: disk), as: UTF8.self).filter { !$0.isWhitespace }
    }

    private func value(of key: String, on disk: any Disk) throws(OperatorError) -> [UInt8] {
        do throws(DiskError) {
            return try disk.read("\(mountPath)/\(key)", maxSize: 1 << 20)
        } catch {
            guard error.kind == .notFound else { throw OperatorError(state: error) }
            throw missing(key)
        }
    }

    private func missing(_ key: String) -> OperatorError {
        OperatorError(
            .notFound,
            "Secret \(reference.name) does not exist or has no key \(key)",
            remedy: "create it in the cluster's namespace, or correct \(field)"
        )
    }
}

extension Disk {
    /// Replaces a file that only its owner can read, unless it has this content already.
    func update(_ path: String, to bytes: [UInt8]) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            if try status(path) != nil, try read(path, maxSize: 1 << 20) == bytes { return }
            try createDirectory(path.parent)
            try replace(path, with: bytes)
        }
    }
}
