import DiskIO
import Dispatch
import Glibc
import Logging
import Member
import NIOCore
import Synchronization

/// Disconnects a member's clients while its event loop is blocked, so that they go to the others.
///
/// The loop reads the database through a memory map, and a page that a hung disk does not deliver
/// stops it. It can then neither refuse a request nor end a watch, so this works on the sockets.
final class LoopWatchdog: Sendable {
    private struct State {
        /// Checks since the loop was asked to respond; nil once it has.
        var missed: Int?
        var hasPeers = false
        var timer: (any DispatchSourceTimer)?
    }

    private let state = Mutex(State())
    private let loop: NIOLoopBound<MemberLoop>
    private let ports: Set<Int>
    private let timeoutSeconds: Int
    private let logger: Logger

    /// Call it on the member's loop.
    init(_ loop: MemberLoop, clientAddresses: [SocketAddress], electionMilliseconds: Int) {
        self.loop = NIOLoopBound(loop, eventLoop: loop.eventLoop)
        ports = Set(clientAddresses.compactMap(\.port))
        timeoutSeconds = max(3, 3 * electionMilliseconds / 1_000)
        logger = loop.logger
        state.withLock { state in
            let timer = DispatchSource.makeTimerSource(queue: DispatchQueue(label: "watchdog"))
            timer.schedule(deadline: .now(), repeating: .seconds(1))
            timer.setEventHandler { [weak self] in self?.check() }
            timer.activate()
            state.timer = timer
        }
    }

    func stop() {
        state.withLock { state in
            state.timer?.cancel()
            state.timer = nil
        }
    }

    /// It counts checks, not time: a process that was paused as a whole is not blocked.
    private func check() {
        let missed = state.withLock { state -> Int in
            guard state.timer != nil else { return 0 }
            if state.missed == nil { loop.eventLoop.execute { self.respond() } }
            let missed = state.missed.map { $0 + 1 } ?? 0
            state.missed = missed
            return state.hasPeers ? missed : 0
        }
        guard missed >= timeoutSeconds else { return }
        if missed == timeoutSeconds {
            logger.warning("event loop is blocked, perhaps by a disk read; disconnecting clients")
        }
        disconnectClients()
    }

    private func respond() {
        let hasPeers = loop.value.member.membership.members.count > 1
        state.withLock { state in
            state.missed = nil
            state.hasPeers = hasPeers
        }
    }

    /// The descriptors stay open, and the loop finds their connections ended when it runs again.
    private func disconnectClients() {
        do throws(DiskError) {
            for descriptor in try FileDisk().list("/proc/self/fd").compactMap({ Int32($0) })
            where Self.connectedPort(of: descriptor).map(ports.contains) == true {
                _ = shutdown(descriptor, Int32(SHUT_RDWR))
            }
        } catch {
            logger.warning("cannot disconnect clients", metadata: ["why": "\(error)"])
        }
    }

    /// The local port of a TCP connection; nil for a listener or any other file.
    private static func connectedPort(of descriptor: Int32) -> Int? {
        // Both kinds of IP address begin with the family and the port. The rest is cut off.
        var head: (family: UInt16, port: UInt16) = (0, 0)
        let isConnected = unsafe withUnsafeMutablePointer(to: &head) { pointer in
            let address = unsafe UnsafeMutablePointer<sockaddr>(OpaquePointer(pointer))
            var (size, peerSize): (socklen_t, socklen_t) = (4, 4)
            guard unsafe getpeername(descriptor, address, &peerSize) == 0 else { return false }
            return unsafe getsockname(descriptor, address, &size) == 0
        }
        guard isConnected, [AF_INET, AF_INET6].contains(Int32(head.family)) else { return nil }
        return Int(UInt16(bigEndian: head.port))
    }
}
