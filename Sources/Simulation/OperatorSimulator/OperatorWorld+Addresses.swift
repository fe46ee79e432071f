import ClusterAPI
import ClusterModel
import SeededRandom
import SimulationKit

/// The addresses of a simulated machine, which may get another one at a reboot.
struct MachineAddresses {
    static let first = ClusterSpec.Network().address
    /// The machine never has this one.
    static let typo = "127.0.1.99"

    private(set) var current = first
    private var lost: Set<String> = [typo]
    /// When the operator was last refused each endpoint, in microseconds.
    private var refusals: [String: Int] = [:]

    /// Takes the current address away for good.
    mutating func renumber() {
        lost.insert(current)
        current = "127.0.0.\(lost.count)"
    }

    func has(_ address: String) -> Bool { !lost.contains(address) }

    func lacksAddress(of url: String) -> Bool { lost.contains { url.contains("//\($0):") } }

    mutating func noteRefusal(_ address: String, port: Int, at now: Int) {
        refusals[hostPort(address, port)] = now
    }

    /// A port may be free again by the time the operator acts on what it has seen.
    func hasRefused(_ slot: ClusterRecord.Slot, at now: Int) -> Bool {
        if !has(slot.address) { return true }
        return [slot.clientPort, slot.peerPort, slot.metricsPort].contains { port in
            refusals[hostPort(slot.address, port)].map { now - $0 < 120_000_000 } ?? false
        }
    }
}

extension OperatorWorld {
    /// Gives the machine another address, mostly at a reboot. The user names it in the spec later,
    /// and sometimes mistypes it first.
    ///
    /// - Parameter declare: Writes an address into the spec.
    func changeAddress(_ generator: inout Generator, declare: @escaping (String) -> Void) -> Bool {
        // Only their owners could move members that the operator does not run.
        guard guests.isEmpty, visitors.isEmpty, let record, record.activity.hasBootstrapped,
            record.slots.allSatisfy({ $0.address == addresses.current })
        else { return false }
        addresses.renumber()
        if generator.chance(0.7) {
            losePower()
            stage.plan(in: generator.seconds(1...20)) { [unowned self] in startOperator() }
        } else {
            // They keep running, but nothing reaches them.
            for process in processes where process.parent > 0 { process.isStopped = true }
        }
        let delay = generator.seconds(1...120)
        if generator.chance(0.3) {
            stage.plan(in: delay / 2) { declare(MachineAddresses.typo) }
        }
        stage.plan(in: delay) { [unowned self] in declare(addresses.current) }
        return true
    }
}

extension OperatorChecker {
    func checkRecoveryIsNeeded(_ record: ClusterRecord) {
        let network = record.accepted.spec.network
        let able = record.voters.filter { voter in
            voter.slot.matches(network)
                || !world.addresses.hasRefused(voter.slot, at: world.stage.now)
        }
        let kept = able.compactMap(world.log).count + world.startedVisitors
        let count = record.voters.count + world.visitors.count
        if kept > count / 2 {
            report(
                Self.haste,
                "recovery ran while \(kept) of \(count) voters could serve their data"
            )
        }
    }
}
