import EtcdProto
import GRPC
import NIOCore
import Synchronization
import TLS

/// The certificates that clients have connected with, on any event loop. From it the operator
/// learns which clients a CA rotation or an expiry would cut off.
final class CertificateLedger: Sendable {
    static let path = "/etcdmember.Clients/Certificates"

    private struct Client: Hashable {
        let certificate: PeerCertificate
        let address: String
    }

    private struct Connection {
        let since: NIODeadline
        /// Nil once it has been called.
        var drain: (@Sendable () -> Void)?
    }

    private struct Entry {
        let first: NIODeadline
        var last: NIODeadline
        var open: [ObjectIdentifier: Connection] = [:]
    }

    private struct State {
        var entries: [Client: Entry] = [:]
        var nextTrim = 2 * CertificateLedger.departedClients

        /// Forgets the clients that have been gone longest.
        mutating func trim() {
            guard entries.count >= nextTrim else { return }
            let gone = entries.filter(\.value.open.isEmpty).sorted { $0.value.last > $1.value.last }
            for (client, _) in gone.dropFirst(departedClients) { entries[client] = nil }
            nextTrim = entries.count + departedClients
        }
    }

    /// The minimum number of disconnected clients, such as periodic jobs, that are remembered.
    private static let departedClients = 1_000

    private let start = NIODeadline.now()
    private let state = Mutex(State())

    /// Records a connection, if its client presented a certificate. Call it on the channel's loop,
    /// after the handshake.
    ///
    /// - Parameter drain: Asks the client to reconnect. It is called on that loop.
    func add(_ channel: any Channel, drain: @escaping () -> Void) {
        guard let certificate = channel.tlsPeerCertificate else { return }
        let client = Client(
            certificate: certificate,
            address: channel.remoteAddress?.unmapped.ipAddress ?? ""
        )
        let (id, now) = (ObjectIdentifier(channel), NIODeadline.now())
        let bound = NIOLoopBound(drain, eventLoop: channel.eventLoop)
        let connection = Connection(since: now) { bound.eventLoop.execute { bound.value() } }
        state.withLock { state in
            state.entries[client, default: Entry(first: now, last: now)].open[id] = connection
            state.entries[client]?.last = now
            state.trim()
        }
        channel.closeFuture.whenComplete { _ in
            self.state.withLock { $0.entries[client]?.open[id] = nil }
        }
    }

    func method(_ calls: ServiceCalls) -> GRPCMethod {
        calls.unary(requiring: .root, report)
    }

    private func report(
        _ request: CertificatesRequest,
        _ reply: @escaping ServiceCalls.Reply<CertificatesResponse>
    ) {
        var response = CertificatesResponse()
        response.uptimeMs = Self.age(of: start)
        response.certificates = state.withLock { $0.entries.map(Self.describe) }
        reply(.success(response))
        drain(Set(request.reconnect), minAge: request.minAgeMs)
    }

    private func drain(_ serialNumbers: Set<String>, minAge: Int64) {
        state.withLock { state in
            for (client, entry) in state.entries
            where serialNumbers.contains(client.certificate.serialNumber) {
                for (id, connection) in entry.open where Self.age(of: connection.since) >= minAge {
                    connection.drain?()
                    state.entries[client]?.open[id]?.drain = nil
                }
            }
        }
    }

    private static func describe(_ client: Client, _ entry: Entry) -> PresentedCertificate {
        var presented = PresentedCertificate()
        presented.commonName = client.certificate.commonName
        presented.address = client.address
        presented.serialNumber = client.certificate.serialNumber
        presented.authorityKeyID = client.certificate.authorityKeyID
        presented.notBefore = client.certificate.notBefore
        presented.notAfter = client.certificate.notAfter
        presented.firstAgeMs = age(of: entry.first)
        presented.lastAgeMs = age(of: entry.last)
        presented.draining = Int64(entry.open.values.count { $0.drain == nil })
        presented.connections = Int64(entry.open.count) - presented.draining
        return presented
    }

    /// In milliseconds.
    private static func age(of time: NIODeadline) -> Int64 {
        (NIODeadline.now() - time).nanoseconds / 1_000_000
    }
}
