import Libc
package import NIOCore
import NIOPosix
import Synchronization

/// Runs work from other threads on an event loop, in order, without starving the loop's sockets.
///
/// A loop reads no socket while it has tasks, so a steady supply through `execute` would block peer
/// traffic. This work is signalled through a pipe instead.
package final class LoopInbox: Sendable {
    package typealias Work = @Sendable () -> Void

    private struct State {
        var work: [Work] = []
        /// Nil once closed.
        var writeEnd: Int32?
    }

    package let eventLoop: any EventLoop
    private let state: Mutex<State>

    /// Call `close` when done with it.
    package init(on eventLoop: any EventLoop) async throws {
        var ends: [Int32] = [-1, -1]
        guard unsafe pipe(&ends) == 0 else { throw IOError(errnoCode: errno, reason: "pipe") }
        self.eventLoop = eventLoop
        state = Mutex(State(writeEnd: ends[1]))
        do {
            _ = try await NIOPipeBootstrap(group: eventLoop)
                .channelOption(.maxMessagesPerRead, value: 1)
                .channelInitializer { $0.pipeline.addHandler(Reader(inbox: self)) }
                .takingOwnershipOfDescriptor(input: ends[0])
                .get()
        } catch {
            close()
            Libc.close(ends[0])
            throw error
        }
    }

    package func post(_ work: @escaping Work) {
        state.withLock { state in
            guard let writeEnd = state.writeEnd else { return }
            state.work.append(work)
            guard state.work.count == 1 else { return }
            // The pipe never holds more than this byte, so the write cannot block. It fails only
            // if the loop has shut down, and then no work can run.
            var byte: UInt8 = 0
            _ = unsafe write(writeEnd, &byte, 1)
        }
    }

    /// Drops the work that has not started, and all that is posted later.
    package func close() {
        state.withLock { state in
            if let writeEnd = state.writeEnd { Libc.close(writeEnd) }
            state = State()
        }
    }

    private func runPostedWork() {
        let posted = state.withLock { state in
            defer { state.work = [] }
            return state.work
        }
        for work in posted { work() }
    }

    private final class Reader: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        private let inbox: LoopInbox

        init(inbox: LoopInbox) { self.inbox = inbox }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) { inbox.runPostedWork() }
    }
}
