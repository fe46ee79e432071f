import Adapters
import AgentProtocol
import ClusterAPI
import Controller
import DiskIO
import Logging

/// The commands that an agent must remember across restarts of its container.
///
/// The start command has its own file, so that a stop can delete it on a full volume.
struct CommandLedger: Sendable {
    struct Start: Sendable, Codable {
        let podUID: String
        let arguments: [String]
    }

    private(set) var newest: MemberCommand.Serial?
    /// Nil if no start was requested, or a stop was requested since.
    private(set) var start: Start?
    private var saved: MemberCommand.Serial?
    private let volume: String
    private let disk: any Disk

    private var serialFile: String { volume + "/order.json" }
    private var startFile: String { volume + "/start.json" }

    init(volume: String, disk: any Disk, logger: Logger) {
        self.volume = volume
        self.disk = disk
        do throws(OperatorError) {
            newest = try StateFile.load(MemberCommand.Serial.self, at: serialFile, on: disk)
            saved = newest
            start = try StateFile.load(Start.self, at: startFile, on: disk)
        } catch {
            // Exiting would put the member's data out of the operator's reach.
            logger.warning("cannot read the last order", metadata: ["error": "\(error.what)"])
        }
    }

    mutating func admit(_ serial: MemberCommand.Serial) throws(OperatorError) {
        if let newest, serial <= newest {
            throw OperatorError(
                .refused,
                "order \(serial.sequence) of epoch \(serial.epoch) is stale: the "
                    + "agent has received order \(newest.sequence) of epoch \(newest.epoch)"
            )
        }
        newest = serial
    }

    /// Saves the newest serial if its epoch or revision has changed.
    mutating func saveEpoch() throws(OperatorError) {
        if saved?.epoch != newest?.epoch || saved?.revision != newest?.revision { try saveSerial() }
    }

    mutating func saveSerial() throws(OperatorError) {
        guard let newest else { return }
        try write(StateFile.encode(newest), to: serialFile)
        saved = newest
    }

    mutating func save(_ start: Start) throws(OperatorError) {
        try saveSerial()
        try write(StateFile.encode(start), to: startFile)
        self.start = start
    }

    mutating func forgetStart() throws(OperatorError) {
        start = nil
        try onDisk { () throws(DiskError) in
            guard try disk.status(startFile) != nil else { return }
            try disk.remove(startFile)
            try disk.syncDirectory(volume)
        }
    }

    private func write(_ bytes: [UInt8], to path: String) throws(OperatorError) {
        try onDisk { () throws(DiskError) in try disk.replace(path, with: bytes) }
    }
}
