package import Adapters
import ClusterModel
package import Controller
import DiskIO
import EtcdClient
import NIOPosix
import PKI
import TLS

/// A temporary member on loopback that serves only this process.
///
/// It holds a cluster's data, often without authentication, so both its ports require a certificate
/// from a single-use CA. Other users of the machine cannot connect.
package struct TemporaryMember: Sendable {
    package let name: String
    /// The value of `--data-dir`.
    package let data: String
    package let clientURL: String
    package let peerURL: String
    /// Nil for a member without TLS.
    package let files: ClientFiles?

    /// - Parameter directory: Where its certificate is written; nil for a binary without TLS.
    package init(
        _ name: String,
        on data: String,
        certificateIn directory: String?
    ) throws(OperatorError) {
        let ports = FreePort.several(2)
        let scheme = directory == nil ? "http" : "https"
        self.name = name
        self.data = data
        clientURL = "\(scheme)://127.0.0.1:\(ports[0])"
        peerURL = "\(scheme)://127.0.0.1:\(ports[1])"
        files = try directory.map(TemporaryMember.issueCertificate)
    }

    package var access: ClusterAccess {
        let settings = files?.settings
        return ClusterAccess(tls: { settings })
    }

    package func start(
        _ program: String,
        _ options: [String] = [],
        by runner: ToolRunner,
        log: String
    ) throws(OperatorError) -> ToolProcess {
        var arguments = ["--name=\(name)", "--data-dir=\(data)"] + options
        arguments += [
            "--listen-client-urls=\(clientURL)", "--advertise-client-urls=\(clientURL)",
            "--listen-peer-urls=\(peerURL)", "--initial-advertise-peer-urls=\(peerURL)",
            "--initial-cluster=\(name)=\(peerURL)",
        ]
        if let files {
            // A CA file alone makes certificates mandatory, without treating their names as users.
            for flag in ["--", "--peer-"] {
                arguments.append("\(flag)cert-file=\(files.certificate)")
                arguments.append("\(flag)key-file=\(files.key)")
                arguments.append("\(flag)trusted-ca-file=\(files.authorities)")
            }
        }
        return try runner.start(program, arguments, log: log)
    }

    /// Waits until the member serves, and returns its revision. Returns nil if the process exits,
    /// makes no progress for five minutes, has not served after an hour, or the task is canceled.
    ///
    /// - Parameter isAbandoned: Ends the wait too.
    package func revision(
        of process: ToolProcess,
        until isAbandoned: () -> Bool = { false }
    ) async -> Int64? {
        let members = EtcdMembers(group: MultiThreadedEventLoopGroup.singleton, access: access)
        let limit = monotonicNow() + .seconds(3600)
        var deadline = monotonicNow() + .seconds(300)
        var processed: Int64 = 0
        var revision: Int64?
        while !process.hasEnded, monotonicNow() < deadline, !Task.isCancelled, !isAbandoned() {
            let probe = await members.look(at: [clientURL]).first?.probe
            // With authentication enabled, etcd denies a read only after applying its whole log.
            if let probe, probe.isServing || probe.verdict == .denied { revision = probe.revision }
            if revision != nil { break }
            // The probes themselves cause a little I/O, which must not count.
            if let bytes = ProcFile.processedBytes(by: process.id), bytes - processed >= 64 << 20 {
                processed = bytes
                deadline = min(monotonicNow() + .seconds(300), limit)
            }
            _ = await process.waitForEnd(atMost: .milliseconds(100))
        }
        await members.close()
        return revision
    }

    private static func issueCertificate(in directory: String) throws(OperatorError) -> ClientFiles
    {
        let authority: CertificateAuthority
        let leaf: IssuedCertificate
        do throws(PKIError) {
            authority = try CertificateAuthority.create(name: "temporary member CA")
            leaf = try authority.issue(
                name: "temporary member",
                hosts: ["127.0.0.1"],
                usages: [.server, .client],
                validity: .seconds(30 * 86400)
            )
        } catch {
            throw OperatorError(.process, "cannot secure the temporary member: \(error)")
        }
        let identity = directory + "/member.pem"
        let authorities = directory + "/member-ca.pem"
        try onDisk { () throws(DiskError) in
            try FileDisk().replace(authorities, with: Array(authority.certificate.utf8))
            try FileDisk().replace(identity, with: Array((leaf.certificate + leaf.key).utf8))
        }
        return ClientFiles(authorities: authorities, certificate: identity, key: identity)
    }
}
