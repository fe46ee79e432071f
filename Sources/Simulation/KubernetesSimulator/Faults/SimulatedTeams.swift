import ClusterAPI
import ClusterModel
import KubernetesAPI
import OperatorSimulator
import SeededRandom
import SimulationKit

/// Namespaces that consent to copies of users' Secrets, rightly or wrongly. It checks every write
/// that the operator sends to them.
final class SimulatedTeams {
    private static let namespaces = ["team-a", "team-b"]

    private unowned let world: KubernetesWorld
    private let stores = Dictionary(uniqueKeysWithValues: namespaces.map { ($0, ObjectStore()) })
    private var generator: Generator
    /// The copies that each EtcdUser asks for now, and all that any has asked for.
    private var asked: [String: [String]] = [:]
    private var everAsked: Set<CredentialCopy> = []

    init(_ world: KubernetesWorld, _ generator: Generator) {
        self.world = world
        self.generator = generator
    }

    /// Chooses an EtcdUser's `spec.secretNamespaces`, and lets the teams change their minds.
    func chooseNamespaces(for user: String) -> [String] {
        let chosen = Self.namespaces.filter { _ in generator.chance(0.7) }
        asked[user] = chosen
        for namespace in Self.namespaces {
            let copy = Self.copy(of: user, in: namespace)
            if chosen.contains(namespace) { everAsked.insert(copy) }
            if generator.chance(0.6) { reconsider(copy) }
        }
        return chosen
    }

    func forget(_ user: String) { asked[user] = nil }

    private static func copy(of user: String, in namespace: String) -> CredentialCopy {
        CredentialCopy(namespace: namespace, secret: "\(user)-etcd", user: user)
    }

    private func reconsider(_ copy: CredentialCopy) {
        let right = copy.consent(to: KubernetesWorld.cluster)
        let wrong = ["default/db/other", "default/other/\(copy.user)", "other/db/\(copy.user)", ""]
        let consent = generator.chance(0.7) ? right : generator.pick(wrong)
        var secret = Object.named(copy.secret, in: copy.namespace)
        secret["metadata", "annotations", CredentialCopy.consentKey] = .string(consent)
        stores[copy.namespace]?.remove(.secrets, copy.secret)
        stores[copy.namespace]?.put(.secrets, secret)
        world.note(.fault, "\(copy.namespace) creates \(copy.secret) as a copy of \(consent)")
    }

    /// Nil unless the request is for a team's namespace.
    func handle(_ request: APIRequest) throws(APIError) -> Object? {
        guard let store = stores[request.namespace ?? ""] else { return nil }
        let before = store.get(.secrets, request.name)
        let response = try store.handle(request)
        guard request.isWrite else { return response }
        world.note(.write, "\(request)")
        if let fault = fault(of: request, over: before) {
            world.checker.report(KubernetesChecker.access, "\(request): \(fault)")
        }
        world.stage.count(response["data"].fields.isEmpty ? .copyEmptied : .copyFilled)
        return response
    }

    private func fault(of request: APIRequest, over before: Object?) -> String? {
        guard request.verb == .update, let before, before["metadata"] == request.body["metadata"]
        else { return "it changes more than a Secret's data" }
        let user = String(request.name.dropLast("-etcd".count))
        let copy = Self.copy(of: user, in: request.namespace ?? "")
        guard consents(before, to: copy) else { return "the namespace has not consented" }
        guard everAsked.contains(copy) else { return "no EtcdUser has asked for it" }
        let data = request.body["data"]
        if data.fields.isEmpty { return nil }
        let name = Object.string(SimulatedTenants.encoded(user))
        return data["username"] == name ? nil : "it has another user's credentials"
    }

    private func consents(_ secret: Object, to copy: CredentialCopy) -> Bool {
        secret.annotations[CredentialCopy.consentKey] == copy.consent(to: KubernetesWorld.cluster)
    }

    /// How a settled cluster's copies differ from what both sides have agreed; nil if they do not.
    var difference: String? {
        for user in SimulatedTenants.names {
            for namespace in Self.namespaces {
                let copy = Self.copy(of: user, in: namespace)
                guard let secret = stores[namespace]?.get(.secrets, copy.secret) else { continue }
                let isAgreed =
                    consents(secret, to: copy) && asked[user]?.contains(namespace) == true
                let original = isAgreed ? world.store.get(.secrets, copy.secret) : nil
                if secret["data"].fields == (original?["data"].fields ?? [:]) { continue }
                return "\(copy.secret) in \(namespace) is not \(isAgreed ? "up to date" : "empty")"
            }
        }
        return nil
    }
}
