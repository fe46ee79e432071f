final class SimulatedNode {
    enum State {
        case up
        /// Running, but able to reach only other partitioned nodes.
        case partitioned
        case down
        /// Permanently down.
        case destroyed
    }

    let name: String
    var state = State.up
    /// When its kubelet last reached the API server.
    var heardAt = 0
    /// The state in the Node object.
    var isReady = true
    var isCordoned = false
    var isOutOfService = false
    /// Whether the Node object was deleted.
    var isDeleted = false
    /// The value of its label `pool`.
    let pool: String

    init(name: String, pool: String) { (self.name, self.pool) = (name, pool) }
}
