import DiskIO
import EtcdProto
import FoundationEssentials
import Keyspace
import Member
import Server
import Storage

/// The file of `snapshot restore --set-users`, which the manual's page Formats describes.
struct UsersFile: Decodable {
    private struct Permission: Decodable {
        enum Access: String, Decodable {
            case read = "Read"
            case write = "Write"
            case readWrite = "ReadWrite"
        }

        let key: [UInt8]
        let rangeEnd: [UInt8]
        let access: Access

        var stored: AuthpbPermission {
            var permission = AuthpbPermission()
            (permission.key, permission.rangeEnd) = (Data(key), Data(rangeEnd))
            switch access {
            case .read: permission.permType = .read
            case .write: permission.permType = .write
            case .readWrite: permission.permType = .readwrite
            }
            return permission
        }
    }

    private struct User: Decodable {
        let name: String
        let role: String
        let permissions: [Permission]
        let password: String?
        let bcryptCost: Int?
        let sparesAdministrator: Bool?

        func hashed() throws(Fatal) -> Startup.ConfinedUser {
            let cost = bcryptCost ?? Bcrypt.defaultCost
            guard Bcrypt.costs.contains(cost) else {
                throw invalid("user \(name): bcryptCost must be in \(Bcrypt.costs)")
            }
            var user = Startup.ConfinedUser(
                name: name,
                role: role,
                permissions: permissions.map(\.stored)
            )
            user.sparesAdministrator = sparesAdministrator ?? false
            guard let password else { return user }
            do throws(EtcdError) {
                try AuthStore.checkLength(of: name)
                try AuthStore.checkLength(of: role)
                // An empty hash matches no password.
                user.passwordHash = password.isEmpty ? [] : try Bcrypt.hash(password, cost: cost)
            } catch {
                throw invalid("user \(name): \(error)")
            }
            return user
        }
    }

    private let users: [User]?
    private let deletedUsers: [String]?
    private let deletedRoles: [String]?

    /// Reads the file and hashes its passwords. Errors never quote a password.
    static func read(
        _ path: String,
        on disk: any Disk,
        into rewriting: inout Startup.RestoreRewrites
    ) throws(Fatal) {
        let file = try decode(path, on: disk)
        let users = file.users ?? []
        let (deletedUsers, deletedRoles) = (file.deletedUsers ?? [], file.deletedRoles ?? [])
        let names: [String] = users.flatMap { [$0.name, $0.role] } + deletedUsers + deletedRoles
        guard !names.contains(AuthStore.root), !names.contains("") else {
            throw invalid("\(path) has an empty name, or names root")
        }
        rewriting.deletedUsers += deletedUsers
        rewriting.deletedRoles = deletedRoles
        let half = users.count / 2
        let first: @Sendable () -> Result<[Startup.ConfinedUser], Fatal> = {
            Result { () throws(Fatal) in try hash(users[..<half]) }
        }
        let halves = try inParallel(first) { () throws(Fatal) in try hash(users[half...]) }
        rewriting.confinedUsers = halves.0 + halves.1
    }

    private static func hash(_ users: ArraySlice<User>) throws(Fatal) -> [Startup.ConfinedUser] {
        try users.map { user throws(Fatal) in try user.hashed() }
    }

    private static func decode(_ path: String, on disk: any Disk) throws(Fatal) -> UsersFile {
        let bytes: [UInt8]
        do throws(DiskError) {
            bytes = try disk.read(path, maxSize: 64 << 20)
        } catch {
            throw invalid("\(error)")
        }
        do {
            return try JSONDecoder().decode(UsersFile.self, from: Data(bytes))
        } catch DecodingError.keyNotFound(let key, let context) {
            throw invalid("\(path): \(field(context.codingPath + [key])) is missing")
        } catch DecodingError.typeMismatch(_, let context) {
            throw invalid("\(path): \(field(context.codingPath)) has the wrong type")
        } catch DecodingError.dataCorrupted(let context) where !context.codingPath.isEmpty {
            throw invalid("\(path): \(field(context.codingPath)) has an unknown value")
        } catch {
            throw invalid("\(path) is not JSON that lists users")
        }
    }

    private static func field(_ path: [any CodingKey]) -> String {
        if path.isEmpty { return "the document" }
        return path.map { key in key.intValue.map { "[\($0)]" } ?? ".\(key.stringValue)" }.joined()
    }

    private static func invalid(_ problem: String) -> Fatal {
        Fatal(
            .configuration,
            "--set-users: \(problem)",
            remedy: "specify a readable JSON file as the manual's page Formats describes"
        )
    }
}
