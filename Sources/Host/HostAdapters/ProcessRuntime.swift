package import ClusterModel
package import Controller
package import ProcessesAndFiles
import Synchronization

/// Runs the members of one cluster as processes of this machine.
package final class ProcessRuntime: Runtime {
    let directory: ClusterDirectory
    let processes: any ProcessHost
    let ports: Ports
    let logCounters = Mutex<[String: LogCounter]>([:])
    /// Command lines with the listen addresses that `provide` resolved. A second DNS lookup could
    /// fail after the start has been recorded.
    private let resolvedArguments = Mutex<[[String]: [String]]>([:])

    package init(_ directory: ClusterDirectory, processes: any ProcessHost, ports: Ports) {
        self.directory = directory
        self.processes = processes
        self.ports = ports
    }

    package func provide(for member: ClusterRecord.Member) async throws(OperatorError) -> String? {
        let launch = member.next ?? member.launch
        let withMetrics = launch?.usesMetricsPort(of: member.slot) == true
        try ports.probe([member.slot], withMetrics: withMetrics)
        guard let arguments = launch?.arguments else { return nil }
        let resolved = try ListenAddress.resolve(in: arguments, host: member.slot.address)
        resolvedArguments.withLock { $0[arguments] = resolved }
        return nil
    }

    /// On a machine, clients choose their member themselves.
    package func divertClients(from member: String, to others: [String]) async -> String? { nil }

    /// Nothing on a machine evicts members.
    package func admitDisruption(
        of member: String,
        relyingOn others: [String]
    ) async throws(OperatorError) -> String? { nil }

    package func start(
        _ member: ClusterRecord.Member,
        binary: String,
        arguments: [String],
        as state: InitialState
    ) async throws(OperatorError) -> String {
        var command: [String]
        if let resolved = resolvedArguments.withLock({ $0.removeValue(forKey: arguments) }) {
            command = resolved
        } else {
            command = try ListenAddress.resolve(in: arguments, host: member.slot.address)
        }
        let files = directory.member(member.name)
        // The data's path is not recorded, because the state directory may be moved.
        command += ["--data-dir=\(files.data)", "--initial-cluster-state=\(state.rawValue)"]
        if let tls = (member.next ?? member.launch)?.tls {
            let certificates = directory.certificates.directory(of: member.name)
            command += tls.fileArguments(directory: certificates)
            let pki = directory.certificates
            let revocation = pki.prepareRevocationList(for: member.name, arguments: command)
            command += revocation
        }
        let id = try processes.start(binary, command, data: files.data, log: files.log)
        return "process \(id)"
    }

    package func stop(
        _ member: String,
        gracePeriod: Duration
    ) async throws(OperatorError) -> String? {
        let data = directory.member(member).data
        let process = processes.process(using: data)
        guard try processes.stop(data, patience: gracePeriod), case .running(let id, _) = process
        else { return nil }
        return "process \(id)"
    }
}
