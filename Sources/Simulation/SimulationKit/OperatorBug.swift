/// Bugs injected into the operator to test the checkers.
package enum OperatorBug: String, Sendable, CaseIterable {
    /// A member whose data is lost is started as a new member.
    case startsAnew
    /// The cluster is rebuilt as soon as one member loses its data.
    case hastens
    /// Two members are restarted when one hangs.
    case restartsTwo
    /// A healthy member is restarted while another is unhealthy.
    case restartsAnother
    /// A member's files are trashed while it still belongs to the cluster.
    case putsAwayEarly
    /// `down` is forgotten once a member has exited.
    case forgetsDown
    /// A cluster without a record is treated as new, and its existing data is moved aside.
    case clearsLeftovers
    /// Learners are never promoted.
    case neverPromotes
    /// A reverted setting waits for a healthy cluster.
    case holdsRevert
    /// A recovery drops the entries that the survivor did not know to be committed.
    case dropsUndecided
    /// Damaged data counts as lost.
    case ignoresDamagedData
    /// A learner is added again if the response to the first request was lost.
    case addsTwice

    /// `spec.paused` is ignored.
    case ignoresPause
    /// `spec.healing.quorumLoss.policy` is ignored.
    case ignoresPolicy
    /// Data that is not in place counts as destroyed.
    case dropsAbsentData
    /// A member of a hibernated cluster is started.
    case wakesHibernated
    /// A cluster is deleted as soon as its spec is missing.
    case deletesVanished

    /// A configuration that one member failed to start with is rolled out to the next.
    case ignoresFailures
    /// Two members are updated at once.
    case relaunchesTwo
    /// Heartbeat interval and election timeout change in one step instead of in safe stages.
    case leaps
    /// A member's data is opened with the other engine.
    case swapsEngine
    /// A CA rotation does not wait for clients.
    case dropsCAEarly

    /// Anything in the trash is purged as soon as space is short.
    case purgesAnything
    /// The CORRUPT alarm is disarmed based on a hash check from before the alarm.
    case trustsOldHashes

    // Bugs outside the planner.

    /// Data is deleted instead of being moved to the trash.
    case deletesTrash
    /// Data directory locks are ignored.
    case ignoresLocks
    /// The state directory lock is ignored.
    case sharesDirectory
    /// Every binary is assumed to have the version in the spec.
    case trustsPrograms
    /// The record is saved without a sync.
    case forgetsSync
    /// The seed of a rebuilt cluster lacks the snapshot's last write.
    case losesLastWrite
    /// The client port of a removed member is never used again.
    case abandonsPorts

    /// A completed restore runs again.
    case repeatsRestore
    /// A restore omits part of the snapshot.
    case bringsLess
    /// A restore does not save the data that it replaces.
    case dropsSafetyBackup
    /// A rebuilt cluster continues from the snapshot's revision without a bump.
    case reusesRevisions
}
