import Adapters
import DiskIO

/// What the surroundings of an encrypted backup say about its name in the store, which is needed to
/// decrypt it. The plugin reads them on the user's machine, and passes them to the work Pod.
package enum StoredNames {
    private struct Manifest: Decodable {
        let name: String
        let namespace: String
        let cluster: String
        let uid: String
        let incarnation: Int
    }

    /// The file's path, and the names in the manifests beside it. Empty if it is not an encrypted
    /// backup.
    ///
    /// These are only hints, so a file that cannot be read is left out.
    ///
    /// - Parameter path: An absolute path.
    package static func around(_ path: String) -> [String] {
        let (disk, magic) = (FileDisk(), Array("ETCDSEAL".utf8))
        // Reading from a pipe would take its data.
        guard (try? disk.status(path))?.size ?? 0 > 0, let file = try? disk.open(path, .read)
        else { return [] }
        defer { file.close() }
        guard (try? file.read(at: 0, count: magic.count)) == magic else { return [] }
        let (folder, stem) = (Path.parent(of: path), Path.name(of: path).prefix { $0 != "." })
        let all: [String] = ((try? disk.list(folder)) ?? []).filter { $0.hasSuffix(".json") }
        // A download may have been renamed, and its manifest too.
        let likely = all.filter { $0.hasPrefix(stem) } + all.filter { $0.hasPrefix("full-") } + all
        let names: [String] = likely.prefix(100).compactMap { name in
            guard let bytes = try? disk.read("\(folder)/\(name)", maxSize: 1 << 20),
                let found = try? JSON.decode(Manifest.self, from: bytes)
            else { return nil }
            let timeline = "\(found.uid)-\(found.incarnation)"
            return "\(found.namespace)/\(found.cluster)/\(timeline)/\(found.name)"
        }
        return [path] + Set(names).sorted()
    }
}
