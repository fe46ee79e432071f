import KubernetesAPI
import Synchronization

/// The views of one cluster's objects. A reconcile reads each many times, and they rarely change.
final class ViewCache<View: Sendable>: Sendable {
    /// More than a cluster has at one time. Beyond that, the cache starts over.
    private static var capacity: Int { 32 }

    private let makeView: @Sendable (Object) -> View
    private let entries = Mutex<[String: (object: Object, view: View)]>([:])

    init(_ makeView: @escaping @Sendable (Object) -> View) {
        self.makeView = makeView
    }

    func view(of object: Object) -> View {
        let name = object.name
        return entries.withLock { entries in
            // Copies of one object share their storage, so comparing them is fast.
            if let entry = entries[name], entry.object == object { return entry.view }
            if entries.count >= Self.capacity { entries = [:] }
            let view = makeView(object)
            entries[name] = (object: object, view: view)
            return view
        }
    }
}
