package import ClusterAPI
package import ClusterModel
package import Controller
import Synchronization

/// Tracks which ports belong to which cluster (safety rule 37, stable inputs).
///
/// A cluster gets one block of ports, which is persisted in its record, and keeps it until its spec
/// names another. If another process takes a member's port, the conflict is reported and the member
/// is never moved. Automatically chosen blocks lie outside the kernel's ephemeral port range, where
/// any outgoing connection could occupy a member's port. A slot has two ports: an even offset for
/// clients and an odd one for peers. Its metrics port lies outside the block, and is reserved and
/// probed only for a cluster that uses it.
package final class Ports: Sendable {
    package static let block = 2 * ClusterRecord.Slot.count
    private static let first = 23_790

    private let taken: Mutex<[String: Set<Int>]>
    private let check: @Sendable (String, Int) -> PortCheck
    private let holder: @Sendable (Int) -> String
    private let ephemeral: ClosedRange<Int>

    /// - Parameters:
    ///   - records: The existing clusters, whose ports are reserved.
    ///   - check: Whether a port can be listened on now.
    ///   - holder: Describes the process that listens on a port, for error messages.
    ///   - ephemeral: The ports that the kernel assigns to outgoing connections.
    package init(
        records: [ClusterRecord],
        check: @escaping @Sendable (String, Int) -> PortCheck = PortCheck.of,
        holder: @escaping @Sendable (Int) -> String = { PortHolder().describe(port: $0) },
        ephemeral: ClosedRange<Int> = Ports.ephemeralRange()
    ) {
        var taken: [String: Set<Int>] = [:]
        for record in records {
            taken[record.uid, default: []].formUnion(Ports.all(of: record))
        }
        self.taken = Mutex(taken)
        self.check = check
        self.holder = holder
        self.ephemeral = ephemeral
    }

    /// Allocates ports for a new cluster. If `basePort` is not zero, exactly those ports are used
    /// or the call fails. The cluster also keeps its previous ports until `reserve` confirms that
    /// the new ones are persisted.
    package func allocate(
        _ count: Int,
        in network: ClusterSpec.Network,
        uid: String,
        withMetrics: Bool = false
    ) throws(OperatorError) -> [ClusterRecord.Slot] {
        // Fail before taking the lock, so that a DNS timeout does not hold up other clusters.
        _ = try ListenAddress.of(network.address)
        // Choose and reserve under one lock, because clusters start concurrently.
        return try taken.withLock { taken throws(OperatorError) in
            let others = taken.filter { $0.key != uid }.values.reduce(into: Set()) { union, ports in
                union.formUnion(ports)
            }
            let slots =
                network.basePort == 0
                ? try choose(count, network.address, withMetrics, avoiding: others)
                : try claim(Ports.slots(count, in: network), withMetrics, avoiding: others)
            taken[uid, default: []].formUnion(Ports.all(in: slots, withMetrics: withMetrics))
            return slots
        }
    }

    /// Throws if another cluster has reserved one of these ports, or a process listens on it.
    package func checkFree(
        _ slots: [ClusterRecord.Slot],
        uid: String,
        withMetrics: Bool
    ) throws(OperatorError) {
        _ = try claim(slots, withMetrics, avoiding: reserved(besides: uid))
    }

    /// Like `checkFree`, for members that already listen on their other ports.
    package func checkMetricsPorts(
        of slots: [ClusterRecord.Slot],
        uid: String
    ) throws(OperatorError) {
        try checkMetricsPorts(of: slots, avoiding: reserved(besides: uid))
    }

    private func checkMetricsPorts(
        of slots: [ClusterRecord.Slot],
        avoiding others: Set<Int>
    ) throws(OperatorError) {
        let remedy =
            "choose another spec.network.basePort, or set \(ManagedFlags.metricsField) to false"
        for slot in slots {
            let port = slot.metricsPort
            if others.contains(port) {
                throw OperatorError(
                    .portInUse,
                    "metrics port \(port) is reserved by another cluster of this operator",
                    at: slot.address,
                    remedy: remedy
                )
            }
            // The probe of the other ports reports an unusable address.
            guard check(slot.address, port) == .busy else { continue }
            throw OperatorError(
                .portInUse,
                "the metrics port is in use by \(holder(port))",
                at: hostPort(slot.address, port),
                remedy: "stop that process, \(remedy)"
            )
        }
    }

    /// Why no port of this address can be listened on; nil if it is one of this machine's.
    package func fault(ofAddress address: String) -> String? {
        if case .impossible(let why) = check(address, 0) { "cannot listen: \(why)" } else { nil }
    }

    private func reserved(besides uid: String) -> Set<Int> {
        taken.withLock { taken in
            taken.filter { $0.key != uid }.values.reduce(into: Set()) { $0.formUnion($1) }
        }
    }

    private func claim(
        _ slots: [ClusterRecord.Slot],
        _ withMetrics: Bool,
        avoiding others: Set<Int>
    ) throws(OperatorError) -> [ClusterRecord.Slot] {
        if let clash = Ports.all(in: slots, withMetrics: false).filter(others.contains).min() {
            throw OperatorError(
                .portInUse,
                "port \(clash) is reserved by another cluster of this operator",
                at: slots.first?.address ?? "",
                remedy: "choose another spec.network.basePort, or 0 to allocate ports automatically"
            )
        }
        try probe(slots, withMetrics: false)
        if withMetrics { try checkMetricsPorts(of: slots, avoiding: others) }
        return slots
    }

    /// Finds ports for an additional member that are neither reserved nor in use. They come
    /// from the block that the spec names, or else from the cluster's current block.
    package func extend(
        _ record: ClusterRecord,
        in network: ClusterSpec.Network
    ) throws(OperatorError) -> ClusterRecord.Slot {
        var network = network
        if network.basePort == 0 { network.basePort = record.block }
        let block = Ports.slots(ClusterRecord.Slot.count, in: network)
        let address = network.address
        let withMetrics = record.usesMetricsPorts
        // During a move, the old block and the new one may have the same metrics ports.
        let own = Ports.all(
            in: record.slots.filter { $0.address == address },
            withMetrics: withMetrics
        )
        let unavailable = reserved(besides: record.uid).union(own)
        func needed(with port: Int) -> [Int] {
            guard withMetrics, let slot = block.first(where: { $0.clientPort == port }) else {
                return [port]
            }
            return [port, slot.metricsPort]
        }
        func isUnreserved(_ port: Int) -> Bool { unavailable.isDisjoint(with: needed(with: port)) }
        func isUsable(_ port: Int) -> Bool {
            isUnreserved(port) && needed(with: port).allSatisfy { check(address, $0) == .free }
        }
        if let slot = record.free(block, where: isUsable).first { return slot }
        // The probe's error names the process that is in the way.
        if let slot = record.free(block, where: isUnreserved).first {
            try probe([slot], withMetrics: withMetrics)
            return slot
        }
        let last = network.basePort + Ports.block - 1
        throw OperatorError(
            .portInUse,
            "all ports from \(network.basePort) to \(last) are reserved by other clusters",
            at: network.address,
            remedy: "choose another spec.network.basePort"
        )
    }

    /// Throws unless every port of the slots can be listened on now.
    package func probe(_ slots: [ClusterRecord.Slot], withMetrics: Bool) throws(OperatorError) {
        let endpoints = slots.flatMap { [($0.address, $0.clientPort), ($0.address, $0.peerPort)] }
        for (address, port) in endpoints {
            switch check(address, port) {
            case .free: continue
            case .busy:
                throw OperatorError(
                    .portInUse,
                    "the port is in use by \(holder(port))",
                    at: hostPort(address, port),
                    remedy: "stop that process, or choose another spec.network.basePort"
                )
            case .impossible(let why):
                throw OperatorError(
                    .portInUse,
                    "cannot listen: \(why)",
                    at: hostPort(address, port),
                    remedy: "correct spec.network.address"
                )
            }
        }
        if withMetrics { try checkMetricsPorts(of: slots, avoiding: []) }
    }

    /// Replaces the cluster's reservation with the ports in its record.
    package func reserve(_ record: ClusterRecord) {
        taken.withLock { $0[record.uid] = Ports.all(of: record) }
    }

    /// Releases the ports of a deleted cluster.
    package func release(uid: String) {
        taken.withLock { $0[uid] = nil }
    }

    private func choose(
        _ count: Int,
        _ address: String,
        _ withMetrics: Bool,
        avoiding used: Set<Int>
    ) throws(OperatorError) -> [ClusterRecord.Slot] {
        for base in stride(from: Ports.first, to: 65_500 - Ports.block, by: Ports.block) {
            let block = base..<base + Ports.block
            let network = ClusterSpec.Network(address: address, basePort: base)
            let all = Ports.slots(ClusterRecord.Slot.count, in: network)
            guard !block.contains(where: ephemeral.contains),
                used.isDisjoint(with: Ports.all(in: all, withMetrics: withMetrics))
            else { continue }
            let slots = Ports.slots(count, in: network)
            let needed = Ports.all(in: slots, withMetrics: withMetrics)
            let checks = needed.sorted().map { check(address, $0) }
            if case .impossible(let why)? = checks.first(where: { $0 != .free && $0 != .busy }) {
                throw OperatorError(
                    .portInUse,
                    "cannot listen: \(why)",
                    at: address,
                    remedy: "correct spec.network.address"
                )
            }
            if checks.allSatisfy({ $0 == .free }) { return slots }
        }
        throw OperatorError(
            .portInUse,
            "cannot find a block of \(Ports.block) free ports",
            at: address,
            remedy: "set spec.network.basePort"
        )
    }

    private static func slots(
        _ count: Int,
        in network: ClusterSpec.Network
    ) -> [ClusterRecord.Slot] {
        (0..<count).map { .init(address: network.address, block: network.basePort, number: $0) }
    }

    private static func all(in slots: [ClusterRecord.Slot], withMetrics: Bool) -> Set<Int> {
        let pairs: [Int] = slots.flatMap { [$0.clientPort, $0.peerPort] }
        let metrics: [Int] = withMetrics ? slots.map { $0.metricsPort } : []
        return Set(pairs + metrics)
    }

    private static func all(of record: ClusterRecord) -> Set<Int> {
        all(in: record.slots, withMetrics: record.usesMetricsPorts)
    }

    package static func ephemeralRange() -> ClosedRange<Int> {
        let text = ProcFile.text("/proc/sys/net/ipv4/ip_local_port_range") ?? ""
        let numbers = text.split(whereSeparator: \.isWhitespace).compactMap { Int($0) }
        guard numbers.count == 2, numbers[0] <= numbers[1] else { return 32_768...60_999 }
        return numbers[0]...numbers[1]
    }
}
