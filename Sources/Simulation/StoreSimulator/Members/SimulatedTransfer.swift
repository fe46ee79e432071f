import DiskIO
import Member
import Raft
import StorageDoubles

/// A snapshot on its way from one machine to another: one `POST /raft/snapshot`.
final class SimulatedTransfer {
    let from: Int
    let to: Int
    /// The member that requested the transfer and gets its result.
    let sender: Member
    /// Raft's message. Its snapshot metadata is filled in from the file.
    var message: Message
    /// The snapshot file on the sender's disk; `received` is the copy on the receiver's.
    var file: (any DiskFile)?
    var received: (any DiskFile)?
    var size: Int64 = 0
    var offset: Int64 = 0
    var progress = Progress.sealing

    enum Progress {
        /// The rows are copied into a file.
        case sealing
        /// The file is being sent, and the receiver writes it to disk.
        case sending
        /// The file is being sent, but the receiver does not need it or has no space.
        case wasting(isTaken: Bool)
        /// It has arrived, and its rows are loaded.
        case loading
        case over
    }

    init(_ message: Message, from: Int, to: Int, _ sender: Member) {
        self.message = message
        self.from = from
        self.to = to
        self.sender = sender
    }

    /// Whether the transfer can still be interrupted.
    var isSending: Bool {
        switch progress {
        case .sealing, .sending, .wasting: true
        case .loading, .over: false
        }
    }
}

/// A fault that strikes a machine at a chosen step of a snapshot transfer.
struct TransferFault {
    enum TransferStep: CaseIterable {
        case ordered
        case sealed
        case sending
        case receiving
        case received
        case loaded
        case taken
        /// The marker is durable, and the member is about to be reopened.
        case marked
        case closed
        case opened
    }

    enum FaultEffect {
        case crash(MemoryDisk.TornWriteMode)
        case powerLossInSync(Int)
        case failedSync(Int)
        case fullDisk(Int64)
    }

    let step: TransferStep
    /// The number of times that the step passes before the fault strikes.
    var count: Int
    let effect: FaultEffect
}
