/// Mistakes that are planted to see that the checkers find them.
package enum OperatorMistake: String, Sendable, CaseIterable {
    /// A member whose data is gone is started as if it were new.
    case startsAnew
    /// A cluster is built anew as soon as one member has lost its data.
    case hastens
    /// Two members are restarted where one hangs.
    case restartsTwo
    /// While one member does not serve another is restarted.
    case restartsAnother
    /// The files of a member are put away while it belongs to the cluster.
    case putsAwayEarly
    /// `down` is forgotten when a member has ended.
    case forgetsDown
    /// Without a record a cluster is new, and what lies about is moved out of its way.
    case clearsLeftovers
    /// Learners never get a vote.
    case neverPromotes
    /// A recovery leaves out what the survivor did not know to be committed.
    case dropsUndecided
    /// A learner is added again when the answer to the first request was lost.
    case addsTwice

    /// `spec.paused` is not looked at.
    case ignoresPause
    /// Nor is `spec.healing.quorumLoss.policy`.
    case ignoresPolicy
    /// A member of a cluster that hibernates is started.
    case wakesHibernated
    /// A cluster whose spec is gone goes too.
    case deletesVanished

    /// What one member does not come up with is brought to the next.
    case ignoresFailures
    /// Two members are launched anew at once.
    case relaunchesTwo
    /// Heartbeats and timeouts are changed at once, whatever the others have.
    case leaps
    /// The other engine is launched on a member's data.
    case swapsEngine
    /// A CA rotation does not wait for clients.
    case dropsCAEarly

    /// Whatever is in the trash goes as soon as space is short.
    case purgesAnything
    /// The alarm CORRUPT is taken back because the data was equal before it.
    case trustsOldHashes

    // Below the planner.

    /// What goes to the trash is deleted.
    case deletesTrash
    /// The lock of a data directory is not looked at.
    case ignoresLocks
    /// The lock of the state directory is not looked at.
    case sharesDirectory
    /// Every program is taken for the version that the spec says.
    case trustsPrograms
    /// The record is saved without a sync.
    case forgetsSync
    /// The last write of a snapshot does not get into the seed of the new cluster.
    case losesLastWrite
    /// The client port of a removed member is never used again.
    case abandonsPorts

    /// What a restore has put the cluster back to once, it does again.
    case repeatsRestore
    /// A restore brings less than the snapshot holds.
    case bringsLess
    /// What a restore takes the place of is not kept.
    case dropsSafetyBackup
    /// A cluster that is built anew goes on from the revision that the snapshot ends with.
    case reusesRevisions
}
