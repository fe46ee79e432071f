import AgentProtocol
import ClusterAPI
import ClusterModel
package import Controller
import KubernetesAPI
import PKI
import Synchronization

package enum SnapshotHolder: Hashable, Sendable {
    case member(String)
    case work
}

/// Copies a snapshot from one Pod's volume to others'.
extension PodRuntime {
    /// Returns the snapshot's SHA-256, which the command that uses a copy checks.
    ///
    /// Copies from one source take turns. Its agent serves one offer at a time, and refuses a
    /// command that another has overtaken.
    package func copySnapshot(
        _ path: String,
        from source: SnapshotHolder,
        to targets: [SnapshotHolder]
    ) async throws(OperatorError) -> String {
        let turn = copyTurns.withLock { turns in
            let turn = turns[source] ?? RequestLimit(1)
            turns[source] = turn
            return turn
        }
        guard await turn.acquire() else {
            throw OperatorError(.control, "the copy of the snapshot \(path) was canceled")
        }
        defer { turn.release() }
        do throws(OperatorError) {
            return try await transfer(path, from: source, to: targets)
        } catch {
            // A NetworkPolicy may block a direct transfer.
            context.warn("relaying a snapshot through the operator, which is slower", error)
            return try await relay(path, from: source, to: targets)
        }
    }

    private func transfer(
        _ path: String,
        from source: SnapshotHolder,
        to targets: [SnapshotHolder]
    ) async throws(OperatorError) -> String {
        let authority: CertificateAuthority
        let receiver: IssuedCertificate
        do throws(PKIError) {
            authority = try CertificateAuthority.create(name: "\(context.name.name)-transfer")
            receiver = try authority.issue(name: "receiver", usage: .client)
        } catch {
            throw OperatorError(.state, error.description)
        }
        let offer = try await send(.offer(path: path, authority: authority.certificate), to: source)
        let pod = try await pod(of: source)
        let location = try TransferCommand.Source(
            podIP: pod.address,
            hostName: "\(pod.name).\(context.name.peerDomain)",
            size: offer.required(\.size),
            certificate: receiver.certificate,
            key: SecretText(receiver.key)
        )
        let result: Result<AgentCommandResult, OperatorError>
        do throws(OperatorError) {
            let results = try await targets.concurrentMap { [self] target throws(OperatorError) in
                try await send(.download(from: location), to: target)
            }
            result = .success(results[0])
        } catch {
            result = .failure(error)
        }
        await context.logger.warnOnFailure("cannot withdraw the offer of a snapshot") {
            _ = try await send(.withdraw, to: source)
        }
        return try result.get().required(\.sha256)
    }

    private func pod(
        of holder: SnapshotHolder
    ) async throws(OperatorError) -> (name: String, address: String) {
        let record = try currentRecord()
        let name =
            switch holder {
            case .member(let name): name
            case .work: record.workPodName
            }
        guard let address = try await reader.pod(name, of: record)?.address else {
            throw OperatorError(.control, "Pod \(name) has no address")
        }
        return (name, address)
    }

    private func send(
        _ order: TransferCommand,
        to holder: SnapshotHolder
    ) async throws(OperatorError) -> AgentCommandResult {
        switch holder {
        case .member(let name): try await send(.transfer(order: order), to: name)
        case .work: try await work.send(.transfer(order: order))
        }
    }

    private func relay(
        _ path: String,
        from source: SnapshotHolder,
        to targets: [SnapshotHolder]
    ) async throws(OperatorError) -> String {
        var offset: Int64 = 0
        while true {
            let result: AgentCommandResult
            switch source {
            case .member(let name):
                result = try await send(.readSnapshot(path: path, offset: offset), to: name)
            case .work: result = try await work.send(.readSnapshot(path: path, offset: offset))
            }
            let chunk = try result.required(\.chunk)
            for target in targets {
                switch target {
                case .member(let name):
                    try await send(.writeSnapshot(chunk: chunk, offset: offset), to: name)
                case .work: try await work.send(.writeSnapshot(chunk: chunk, offset: offset))
                }
            }
            if let digest = result.sha256 { return digest }
            guard chunk.count > 0 else {
                throw OperatorError(.control, "the snapshot \(path) ends without a checksum")
            }
            offset += Int64(chunk.count)
        }
    }
}
