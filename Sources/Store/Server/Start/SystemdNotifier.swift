import Logging

/// Sends readiness notifications to systemd, for a `Type=notify` unit such as Debian's
/// `etcd.service`.
struct SystemdNotifier {
    /// The path of a datagram socket. A leading `@` means the abstract namespace.
    let socket: String

    /// Nil if `NOTIFY_SOCKET` is not set.
    init?(_ environment: [String: String]) {
        guard let socket = environment["NOTIFY_SOCKET"], !socket.isEmpty else { return nil }
        self.socket = socket
    }

    /// Reports that the member is ready. A failure is only logged.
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
