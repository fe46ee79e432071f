import ClusterAPI
import FoundationEssentials
import KubernetesAPI
import KubernetesRuntime
import OperatorSimulator
import SeededRandom
import SimulationKit

/// Declares, edits and deletes EtcdUsers, and provides the Secrets with their passwords.
final class SimulatedTenants {
    struct Declaration {
        /// An extra prefix that the user may read, besides the writable one with its name.
        var reads: String?
        var rotation = 0
        /// Whether the password comes from a Secret that is created late, instead of being
        /// generated.
        var providesPassword = false
        var uid = ""
        var generation: Int64 = 0

        func prefixes(of name: String) -> Set<String> {
            Set(([name] + [reads].compactMap(\.self)).map { "/\($0)/" })
        }
    }

    static let names = ["tenant-a", "tenant-b", "tenant-c"]

    private unowned let world: KubernetesWorld
    private(set) var declared: [String: Declaration] = [:]
    /// The passwords provided for each user, oldest first.
    private(set) var providedPasswords: [String: [String]] = [:]
    private var passwords = 0

    init(_ world: KubernetesWorld) { self.world = world }

    func edit(_ generator: inout Generator) -> Bool {
        if world.isActive(.apiOutage) { return false }
        let name = generator.pick(Self.names)
        guard var user = declared[name] else {
            let user = Declaration(providesPassword: generator.chance(0.5))
            if user.providesPassword { providePassword(of: name, &generator) }
            apply(user, as: name)
            return true
        }
        switch generator.below(4) {
        case 0: delete(name)
        case 1 where user.providesPassword: providePassword(of: name, &generator)
        case 1:
            user.rotation += 1
            apply(user, as: name)
        default:
            user.reads = generator.pick([nil, "flags", "shared"])
            apply(user, as: name)
        }
        return true
    }

    /// The password in the Secret that the operator writes for applications.
    func storedPassword(of name: String) -> String? {
        let encoded = world.store.get(.secrets, "\(name)-etcd")?["data", "password"].stringValue
        return encoded.flatMap { Data(base64Encoded: $0) }.map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    static func encoded(_ text: String) -> String { Data(text.utf8).base64EncodedString() }

    /// Deletes Secrets whose owner is gone, including those written just after its deletion.
    func collectGarbage() {
        for name in Self.names {
            guard let secret = world.store.get(.secrets, "\(name)-etcd"),
                let owner = secret["metadata", "ownerReferences"].items.first,
                owner["uid"].stringValue != declared[name]?.uid
            else { continue }
            world.store.remove(.secrets, secret.name)
        }
    }

    private func providePassword(of name: String, _ generator: inout Generator) {
        passwords += 1
        let password = "secret-\(passwords)"
        var secret = Object.named("\(name)-password", in: KubernetesWorld.cluster.namespace)
        secret["data", "password"] = .string(Self.encoded(password))
        world.store.remove(.secrets, secret.name)
        world.stage.plan(in: generator.pick([1, 5, 45]) * 1_000_000) { [unowned self, secret] in
            world.note(.fault, "Secret \(secret.name) arrives")
            providedPasswords[name, default: []].append(password)
            world.store.put(.secrets, secret)
        }
    }

    private func apply(_ wanted: Declaration, as name: String) {
        var user = wanted
        user.generation += 1
        let namespace = KubernetesWorld.cluster.namespace
        var object = world.store.get(.etcdUsers, name) ?? .named(name, in: namespace)
        var permissions: [Object] = [["prefix": .string("/\(name)/"), "access": "ReadWrite"]]
        if let reads = user.reads {
            permissions.append(["prefix": .string("/\(reads)/"), "access": "Read"])
        }
        object["metadata", "generation"] = .integer(user.generation)
        object["spec", "cluster"] = .string(KubernetesWorld.cluster.name)
        object["spec", "permissions"] = .list(permissions)
        if user.providesPassword {
            let reference: Object = ["name": .string("\(name)-password"), "key": "password"]
            object["spec", "password", "secretKeyRef"] = reference
        } else {
            object["spec", "rotatePassword"] = .string("r\(user.rotation)")
        }
        if world.options.hasTeams {
            object["spec", "secretNamespaces"] = .strings(world.teams.chooseNamespaces(for: name))
        }
        user.uid = world.store.put(.etcdUsers, object).uid
        world.note(.fault, "\(name) is declared as \(user)")
        declared[name] = user
        world.checker.access.declare(user, as: name)
    }

    private func delete(_ name: String) {
        world.note(.fault, "\(name) is deleted")
        declared[name] = nil
        world.teams.forget(name)
        world.store.remove(.etcdUsers, name)
        world.checker.access.declare(nil, as: name)
        collectGarbage()
    }
}
