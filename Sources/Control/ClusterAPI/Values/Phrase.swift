/// The parts of the operator's messages that its own code must recognize.
///
/// Messages pass through files, status fields and other processes as text. The code that writes one
/// of these parts and the code that looks for it both take it from here, so it can be reworded.
package enum Phrase: String, CaseIterable, Sendable, CustomStringConvertible {
    // What has other words in a Pod.
    case backupJob = "job backup"
    case fileOfField = "the file named by"
    case awsVariables = "the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
    case ownClock = "this machine's clock (`timedatectl set-ntp true`)"
    case fromElsewhere = "on another machine or from another state directory"
    case freeUpSpace = "free up space on its file system"
    case grantAccess = "make it readable and writable for this user"
    case runAsOwner = "run the command as the owner"
    case useSudo = "run the command with `sudo`"
    /// A command in backticks follows.
    case mendAccess = "to give the operator access, run"

    // What a user may have done already.
    case raiseMemoryLimit = "raise spec.pod.resources.limits.memory"

    // What marks an object of a backup store that may be intact.
    case unreadable = "cannot be read:"

    // What the simulators' users act on, and their checkers look for.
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
    package func says(_ phrase: Phrase) -> Bool { contains(phrase.rawValue) }
}
