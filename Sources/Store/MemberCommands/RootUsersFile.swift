import DiskIO
import Keyspace
import Member
import Server

/// The file of `snapshot restore --set-root-users`: one `name:password` on each line.
enum RootUsersFile {
    /// Reads the users and hashes their passwords. Errors never quote the file.
    static func read(_ path: String, on disk: any Disk) throws(Fatal) -> [Startup.RootUser] {
        let bytes: [UInt8]
        do throws(DiskError) {
            bytes = try disk.read(path, maxSize: 64 << 10)
        } catch {
            throw invalid("\(error)")
        }
        var users: [Startup.RootUser] = []
        let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        for (offset, line) in lines.enumerated() where !line.isEmpty {
            let location = "\(path), line \(offset + 1)"
            let parts = line.split(
                separator: UInt8(ascii: ":"),
                maxSplits: 1,
                omittingEmptySubsequences: false
            )
            let texts = parts.compactMap { String(validating: $0, as: UTF8.self) }
            guard texts.count == 2, !texts[0].isEmpty, !texts[1].isEmpty else {
                throw invalid("\(location): expected name:password in UTF-8")
            }
            do throws(EtcdError) {
                try AuthStore.checkLength(of: texts[0])
                let hash = try Bcrypt.hash(texts[1], cost: Bcrypt.defaultCost)
                users.append(Startup.RootUser(name: texts[0], passwordHash: hash))
            } catch {
                throw invalid("\(location): \(error)")
            }
        }
        guard !users.isEmpty else { throw invalid("\(path) lists no users") }
        return users
    }

    private static func invalid(_ problem: String) -> Fatal {
        Fatal(
            .configuration,
            "--set-root-users: \(problem)",
            remedy: "specify a readable file with one name:password on each line"
        )
    }
}
