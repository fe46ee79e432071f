/// The words in a status that a simulated user acts on, or a checker looks for. They read it as a
/// person does; the product never does.
package enum Cue: String, Sendable, CustomStringConvertible {
    case trustsOnlyEncrypted = "a standby with keys trusts only encrypted ones"
    case clocksDiffer = "the clocks differ"
    case backupsMoved = "the source has moved its backups"
    case noHeartbeat = "the source has written no heartbeat"
    case nameTimeline = "name the one to follow in spec.standby.timeline"
    case removeTimeline = "remove that field"
    case recreateStandby = "create the standby again"
    case disksReverted = "were reverted to an earlier state"
    case futurePoint = "was in the future"
    case unusableRevisions = "cannot be used"
    case onlyACopy = "which holds only a copy"
    case unlessDataIsNeeded = "if you do not need the earlier member's data in it"
    case blankVolume = "its volume is blank"
    case podIsStarting = "its Pod is starting"
    case staleCommand = "is stale"

    package var description: String { rawValue }
}

extension StringProtocol {
    package func says(_ cue: Cue) -> Bool { contains(cue.rawValue) }
}
