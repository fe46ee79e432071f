package import ClusterAPI

/// One change to a cluster. Every step is idempotent.
package enum Step: Hashable, Sendable {
    // Bootstrap.

    /// Choose a UID, a token and addresses, and record the cluster as `planned`.
    case allocate(members: Int)
    /// Record a running cluster that the operator did not start.
    case adopt(from: String)
    /// Save the record that the members' copies agree on.
    indirect case rebuildRecord(ClusterRecord)
    /// Record the phase `started`, before any member runs.
    case begin
    case markBootstrapped

    // Processes and files.

    case start(member: String, as: InitialState)
    /// Record that a start failed before the member had written anything.
    case resetFailedStart(member: String)
    /// SIGTERM, then SIGKILL.
    case stop(members: [String])
    /// Stop one member, which a later plan starts again.
    case restart(member: String)
    /// Give a member the operator's image, and delete its Pod, whose agent is below the floor.
    case renewPod(member: String)
    case setDesiredState(ClusterRecord.Desired)
    indirect case setPlannedStop(PlannedStop?)
    /// Record where the stopped members' data ends, and export the changes after this revision.
    case readLastWrites(after: Int64?)
    /// Move all of the cluster's files to the trash.
    case discard
    /// Move a removed member's files to the trash, and drop it from the record.
    case trash(member: String)
    /// Delete data from the trash.
    case purge(data: String)
    /// Move a member's directory out of another member's path.
    case putAside(member: String, from: String)
    /// Move a member's directory to its own path.
    case putBack(member: String, from: String)

    // Membership.

    /// Choose a name and an address for one more member.
    case allocateMember
    case addLearner(member: String)
    /// Record the ID under which the cluster already lists a learner.
    case recordLearner(member: String, id: EtcdMemberID)
    case promote(member: String)
    case recordVoter(member: String)
    case markForRemoval(member: String, MemberRemoval)
    case cancelRemoval(member: String)
    /// Take a member off the member list.
    case remove(id: EtcdMemberID)
    case moveLeader(to: String)

    // Adoption of a StatefulSet.

    case setAdoptionStage(Adoption.Stage)
    /// Scale the StatefulSet down by its last Pod.
    case retirePod(member: String)

    // Maintenance.

    case compareHashes
    /// Drop all history before the current revision.
    case compact
    /// Drop the history before this revision, so that it does not fill the quota.
    case compactHistory(to: Int64)
    case defragment(member: String)
    case disarm([Alarm])

    // Authentication.

    /// Save the passwords, create or update the managed users, and enable authentication.
    case enableAuthentication
    /// Like `enableAuthentication`, for a cluster that already has authentication enabled.
    case updateRootUsers
    case disableAuthentication

    // Rollouts.

    indirect case beginRollout(EtcdCluster)
    /// Have etcd lower the cluster version to this minor version.
    case enableDowngrade(to: String)
    /// Let the cluster version follow the members' again.
    case cancelDowngrade
    /// Record a member's new configuration, and stop it.
    case update(member: String)
    /// Give a new configuration to a member that cannot run with its current one.
    case reconfigure(member: String, keepsEngine: Bool = false)
    /// Record the spec's settings for a member that does not serve with its own, and stop it.
    case correctSettings(member: String)
    /// End a member's probation, and forget its previous configuration.
    case markUpdated(member: String)
    /// Return a member to its previous configuration, and halt the rollout.
    case rollBack(member: String, why: String)
    case haltRollout(why: String)
    case finishRollout

    /// A step of a restore, a recovery or a standby.
    indirect case rebuild(RebuildStep)
    indirect case external(ExternalStep)

    /// It is complete only when a process has exited.
    package var endsProcess: Bool {
        switch self {
        case .stop, .restart, .update, .correctSettings, .rollBack, .renewPod: true
        default: false
        }
    }

    /// The step stops a working member, and can wait until new connections go to the others. A
    /// restore, a rollback and the restart of an unresponsive member do not wait.
    package var divertsClients: Bool {
        switch self {
        case .update, .remove: true
        default: false
        }
    }

    /// For `Plan.waitingFor`.
    package var end: String { "completion of: \(self)" }

    /// The serving voter that this step takes out of service, and the other serving voters. Nil
    /// if that member is down or stopping already, and for a stop of the whole cluster.
    package func disruption(in seen: Observation) -> (member: String, others: [String])? {
        let voters = seen.serving.filter { !$0.probe.isLearner && !$0.isStopping }
        let name: String?
        switch self {
        case .update, .restart, .defragment, .rollBack, .retirePod: name = target
        case .remove(let id): name = voters.first { $0.probe.memberID == id }?.name
        default: return nil
        }
        let names = voters.map(\.name)
        guard let name, names.contains(name) else { return nil }
        return (member: name, others: names.filter { $0 != name })
    }

    /// It takes a member out of service, or moves data that could serve.
    package var isDisruptive: Bool {
        switch self {
        case .stop, .discard, .restart, .moveLeader, .remove, .trash, .defragment, .update,
            .correctSettings, .rollBack, .retirePod, .renewPod, .external(.defragment):
            true
        case .purge, .allocate, .adopt, .rebuildRecord, .begin, .start, .resetFailedStart,
            .markBootstrapped, .setDesiredState, .markForRemoval, .cancelRemoval, .putAside,
            .putBack, .allocateMember, .addLearner, .recordLearner, .promote, .recordVoter,
            .compareHashes, .compact, .disarm, .beginRollout, .reconfigure, .markUpdated,
            .haltRollout, .finishRollout, .enableAuthentication, .updateRootUsers,
            .disableAuthentication, .enableDowngrade, .cancelDowngrade, .setAdoptionStage, .rebuild,
            .setPlannedStop, .readLastWrites, .external, .compactHistory:
            false
        }
    }
}

/// The value of `--initial-cluster-state`.
package enum InitialState: String, Hashable, Sendable, Codable {
    case new
    case existing
}
