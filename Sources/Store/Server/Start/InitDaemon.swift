import Logging

/// The one who started the process and waits for its word: systemd, for a unit of `Type=notify`,
/// which Debian's `etcd.service` is.
struct InitDaemon {
    /// The path of a datagram socket, with `@` in front in the abstract name space.
    let socket: String

    /// What `NOTIFY_SOCKET` names; nil when nobody waits.
    init?(_ environment: [String: String]) {
        guard let socket = environment["NOTIFY_SOCKET"], !socket.isEmpty else { return nil }
        self.socket = socket
    }

    /// Says that the member serves. Whoever cannot be reached is not worth a member's life.
    func notifyReady(_ logger: Logger) {
        logger.info("notifying init daemon")
        let failed = UnixDatagram.send(Array("READY=1".utf8), to: socket)
        guard failed == 0 else {
            logger.error(
                "failed to notify systemd for readiness",
                metadata: ["socket": "\(socket)", "errno": "\(failed)"]
            )
            return
        }
        logger.info("successfully notified init daemon")
    }
}
