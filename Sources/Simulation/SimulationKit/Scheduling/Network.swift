import SeededRandom

/// A simulated network with partitions, delays, loss and duplication.
package struct Network {
    /// Times are in microseconds.
    package struct Options: Sendable {
        package var delay = 1_000...5_000
        /// The probabilities that a message is lost, duplicated or very late.
        package var loss = 0.0
        package var duplication = 0.0
        package var lateness = 0.0
        /// The delay of very late messages.
        package var lateDelay = 50_000...500_000
        /// Whether messages between two machines may be reordered.
        package var reorders = true

        package init() {}
    }

    package var options: Options
    private var generator: Generator
    /// The number of active faults that block each link, indexed by sender and receiver.
    private var cuts: [[Int]] = []
    private var lastArrival: [[Int]] = []
    /// The additional loss probability of each machine's outgoing messages.
    private var flakiness: [Double] = []

    init(_ options: Options, _ generator: Generator) {
        self.options = options
        self.generator = generator
    }

    mutating func addMachine() {
        for index in cuts.indices {
            cuts[index].append(0)
            lastArrival[index].append(0)
        }
        cuts.append(Array(repeating: 0, count: cuts.count + 1))
        lastArrival.append(Array(repeating: 0, count: cuts.count))
        flakiness.append(0)
    }

    /// Whether messages pass in both directions.
    package func areConnected(_ left: Int, _ right: Int) -> Bool {
        cuts[left][right] == 0 && cuts[right][left] == 0
    }

    /// Blocks messages in one direction until `join` is called.
    package mutating func cut(_ from: Int, _ to: Int) {
        cuts[from][to] += 1
    }

    package mutating func join(_ from: Int, _ to: Int) {
        cuts[from][to] = max(0, cuts[from][to] - 1)
    }

    package mutating func joinAll() {
        for from in cuts.indices {
            for to in cuts.indices { cuts[from][to] = 0 }
        }
    }

    package mutating func setFlakiness(_ machine: Int, _ loss: Double) {
        flakiness[machine] = loss
    }

    /// Stops random loss, duplication and lateness. Cut links stay cut.
    package mutating func calm() {
        options.loss = 0
        options.duplication = 0
        options.lateness = 0
        for machine in flakiness.indices { flakiness[machine] = 0 }
    }

    /// The delays of a message and its duplicate, in microseconds; nil for a copy that does not
    /// arrive.
    ///
    /// - Parameter isOnce: Whether the message must not be duplicated. Peer streams can lose
    ///   messages but never repeat them, and a duplicated proposal would be applied twice.
    package mutating func arrivals(from: Int, to: Int, isOnce: Bool, now: Int) -> (Int?, Int?) {
        // Always drawn, so that a cut link does not shift later draws.
        let isLost = generator.chance(options.loss) || generator.chance(flakiness[from])
        let isDoubled = generator.chance(options.duplication)
        if cuts[from][to] > 0 || isLost { return (nil, nil) }
        let first = delay(from, to, now)
        return (first, isDoubled && !isOnce ? delay(from, to, now) : nil)
    }

    private mutating func delay(_ from: Int, _ to: Int, _ now: Int) -> Int {
        let isLate = generator.chance(options.lateness)
        let delay = generator.within(isLate ? options.lateDelay : options.delay)
        if options.reorders { return delay }
        let arrival = max(lastArrival[from][to], now + delay)
        lastArrival[from][to] = arrival
        return arrival - now
    }
}
