import AgentProtocol
import ClusterAPI
import Controller
import DiskIO
import Machine
import StateFiles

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
        var keys = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]
        let token = try onDisk { () throws(DiskError) in
            try disk.status(mountPath + "/AWS_SESSION_TOKEN")
        }
        if token != nil { keys.append("AWS_SESSION_TOKEN") }
        var profile = "[default]\n"
        for key in keys {
            let text = String(decoding: try value(of: key, on: disk), as: UTF8.self)
            // A value that was made with `echo` ends in a newline.
            let word = text.filter { !$0.isWhitespace }
            profile += "\(key.lowercased()) = \(word)\n"
        }
        return Array(profile.utf8)
    }

    private func value(of key: String, on disk: any Disk) throws(OperatorError) -> [UInt8] {
        do throws(DiskError) {
            return try disk.read("\(mountPath)/\(key)", maxSize: 1 << 20)
        } catch {
            guard error.kind == .notFound else { throw OperatorError(state: error) }
            throw OperatorError(
                .notFound,
                "Secret \(reference.name) does not exist or has no key \(key)",
                remedy: "create it in the cluster's namespace, or correct spec.backup"
            )
        }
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
