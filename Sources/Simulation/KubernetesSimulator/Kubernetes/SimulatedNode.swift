/// A machine with a kubelet.
final class SimulatedNode {
    enum State {
        case up
        /// It runs, but reaches only the other partitioned nodes.
        case partitioned
        case down
        /// It never starts again.
        case destroyed
    }

    let name: String
    var state = State.up
    /// When its kubelet last reached the API server.
    var heardAt = 0
    /// What its Node object says.
    var isReady = true
    var isCordoned = false
    var isOutOfService = false
    /// It has no Node object any more.
    var isDeleted = false
    /// The value of its label `pool`.
    let pool: String

    init(name: String, pool: String) { (self.name, self.pool) = (name, pool) }
}
