import DiskIO
import YAML

/// When a log file is rotated, and which old files are kept. As with etcd, `etcd.log` is renamed to
/// `etcd-2026-01-31T09-30-00.125.log`.
package struct LogRotation: Hashable, Sendable {
    package private(set) var maxBytes: Int64 = 100 << 20
    /// 0 keeps files of any age.
    package private(set) var maxDays: Int64 = 0
    /// 0 keeps any number of files.
    package private(set) var maxBackups = 0

    /// Reads `--log-rotation-config-json`.
    package init(json: String) throws(Fatal) {
        let documents: [Node]
        do throws(YAMLError) {
            documents = try Node.parse(json)
        } catch {
            throw Self.invalid(error.message)
        }
        guard case .mapping(let pairs)? = documents.first?.content else {
            throw Self.invalid("not a JSON object")
        }
        for pair in pairs {
            switch pair.key.lowercased() {
            case "maxsize":
                let mebibytes = try Self.count(pair)
                if mebibytes > 0 { maxBytes = mebibytes << 20 }
            case "maxage": maxDays = try Self.count(pair)
            case "maxbackups": maxBackups = Int(try Self.count(pair))
            case "compress", "localtime":
                guard pair.value.resolved == .boolean(false) else {
                    throw Self.invalid("\(pair.key) is not supported and must be false")
                }
            default: throw Self.invalid("unknown key \(pair.key)")
            }
        }
    }

    /// The path that the log file gets when it is rotated at this Unix time.
    package static func backup(of path: String, milliseconds: Int64) -> String {
        let (stem, suffix) = parts(of: path)
        let text = WallClock.text(milliseconds: milliseconds)
        let time: [Character] = text.dropLast().map { $0 == ":" ? "-" : $0 }
        return Path.join(Path.parent(of: path), "\(stem)-\(String(time))\(suffix)")
    }

    /// The backups of the log file to delete, among the file names in its directory.
    package func expired(among names: [String], of path: String, milliseconds: Int64) -> [String] {
        let (stem, suffix) = Self.parts(of: path)
        let backups = names.filter { name in
            guard name.hasPrefix(stem + "-"), name.hasSuffix(suffix) else { return false }
            let time = name.dropFirst(stem.count + 1).dropLast(suffix.count)
            let shape: [Character] = time.map { $0.isNumber ? "0" : $0 }
            return String(shape) == "0000-00-00T00-00-00.000"
        }.sorted()
        let cutoff: Int64 = maxDays == 0 ? 0 : max(0, milliseconds - maxDays * 86_400_000)
        let oldestKept = Path.name(of: Self.backup(of: path, milliseconds: cutoff))
        let surplus: Int = maxBackups == 0 ? 0 : backups.count - maxBackups
        return backups.enumerated().filter { $0.offset < surplus || $0.element < oldestKept }
            .map { $0.element }
    }

    private static func parts(of path: String) -> (stem: String, suffix: String) {
        let name = Path.name(of: path)
        let dot = name.lastIndex(of: ".") ?? name.endIndex
        return (String(name[..<dot]), String(name[dot...]))
    }

    private static func count(_ pair: Node.Pair) throws(Fatal) -> Int64 {
        guard case .integer(let number)? = pair.value.resolved, UInt32(exactly: number) != nil
        else {
            throw invalid("\(pair.key) is not a non-negative integer")
        }
        return number
    }

    private static func invalid(_ reason: String) -> Fatal {
        Fatal(
            .configuration,
            "invalid --log-rotation-config-json: \(reason)",
            remedy: #"use, for example, {"maxsize": 100, "maxage": 7, "maxbackups": 3}"#
        )
    }
}
