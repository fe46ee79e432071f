import KubernetesAPI
import KubernetesRuntime
import OperatorSimulator
import SimulationKit

/// One operator's informers. Each kind's events arrive in order, but independently of the others.
final class WatchCache: @unchecked Sendable {  // because one thread drives the world
    private unowned let world: KubernetesWorld
    private let sleeper: Sleeper
    /// By kind, sorted by name.
    private var objects: [String: [Object]] = [:]
    /// By kind: no event arrives before this time.
    private var notBefore: [String: Int] = [:]

    /// - Parameter sleeper: Woken by changes that trigger a reconcile.
    init(_ world: KubernetesWorld, sleeper: Sleeper) {
        self.world = world
        self.sleeper = sleeper
        for resource in world.watchedResources {
            objects[resource.kind] = world.store.all(resource)
        }
    }

    func all(_ resource: APIResource) -> [Object] { objects[resource.kind] ?? [] }

    func stall(_ resource: APIResource, until time: Int) {
        notBefore[resource.kind] = max(notBefore[resource.kind] ?? 0, time)
    }

    /// - Parameter object: Nil if it was deleted.
    func send(_ resource: APIResource, _ name: String, _ object: Object?) {
        guard objects[resource.kind] != nil else { return }
        let now = world.stage.now
        stall(resource, until: now + world.latency())
        let arrival: Int = notBefore[resource.kind] ?? now
        world.stage.plan(in: arrival - now) { [self] in receive(resource, name, object) }
    }

    private func receive(_ resource: APIResource, _ name: String, _ object: Object?) {
        var cached = all(resource)
        let old: Object = cached.first { $0.name == name } ?? .null
        cached.removeAll { $0.name == name }
        if let object {
            let index: Int = cached.firstIndex { $0.name > name } ?? cached.count
            cached.insert(object, at: index)
        }
        objects[resource.kind] = cached
        if resource == .etcdClusters || resource == .etcdUsers, let object {
            // The operator's own status writes trigger nothing.
            if old["spec"] == object["spec"], old.annotations == object.annotations { return }
        }
        if resource == .services, old.uid == object?.uid { return }
        sleeper.ring()
    }
}
