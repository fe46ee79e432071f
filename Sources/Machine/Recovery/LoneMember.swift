package import Controller
import Planning

/// A member that serves nobody but this process: nobody else knows its ports.
package struct LoneMember: Sendable {
    package let name: String
    /// The value of `--data-dir`.
    package let data: String
    package let clientURL: String
    package let peerURL: String

    package init(_ name: String, on data: String) {
        let ports = FreePort.several(2)
        self.name = name
        self.data = data
        clientURL = "http://127.0.0.1:\(ports[0])"
        peerURL = "http://127.0.0.1:\(ports[1])"
    }

    package func start(
        _ program: String,
        _ options: [String] = [],
        by runner: ToolRunner,
        log: String
    ) throws(OperatorError) -> ToolProcess {
        try runner.start(
            program,
            ["--name=\(name)", "--data-dir=\(data)"] + options + [
                "--listen-client-urls=\(clientURL)", "--advertise-client-urls=\(clientURL)",
                "--listen-peer-urls=\(peerURL)", "--initial-advertise-peer-urls=\(peerURL)",
                "--initial-cluster=\(name)=\(peerURL)",
            ],
            log: log
        )
    }

    /// Waits until it serves, and returns the revision that it has then. Nil: it has ended, or
    /// takes too long.
    package func revision(of process: ToolProcess, _ members: any Members) async -> Int64? {
        let deadline = monotonicNow() + .seconds(300)
        while !process.hasEnded, monotonicNow() < deadline, !Task.isCancelled {
            let probe = await members.look(at: [clientURL]).first?.probe
            // With authentication enabled, etcd denies a read only after applying its whole log.
            if let probe, probe.isServing || probe.verdict == .denied,
                let revision = probe.revision
            {
                return revision
            }
            _ = await process.waitForEnd(atMost: .milliseconds(100))
        }
        return nil
    }
}
