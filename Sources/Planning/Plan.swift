package import ClusterAPI

/// What to do next about one cluster, why, and why not more.
package struct Plan: Hashable, Sendable {
    /// To be carried out in order; at most one of them is disruptive.
    package var steps: [Step]
    package var reason: String
    /// Of single steps, where they have reasons of their own.
    package var reasons: [Step: String] = [:]
    package var waitingFor: String?
    /// One word, as in notes and conditions; the reason says more.
    package var blockedBy: String?
    /// What the user should know, found by any rule on the way.
    package var notes: [Note]
    /// One word for people: `Running`, `Bootstrapping`, `Stopped` ...
    package var phase: Phase
    /// When to look again if nothing happens before.
    package var recheckAfter: Duration

    package enum Phase: String, Hashable, Sendable {
        case pending = "Pending"
        case bootstrapping = "Bootstrapping"
        case running = "Running"
        case recovering = "Recovering"
        case scaling = "Scaling"
        case rollingOut = "RollingOut"
        case paused = "Paused"
        case stopping = "Stopping"
        case stopped = "Stopped"
        case hibernated = "Hibernated"
        case deleting = "Deleting"
        case refused = "Refused"
    }

    package init(
        steps: [Step] = [],
        reason: String,
        waitingFor: String? = nil,
        blockedBy: String? = nil,
        notes: [Note] = [],
        phase: Phase,
        recheckAfter: Duration
    ) {
        self.steps = steps
        self.reason = reason
        self.waitingFor = waitingFor
        self.blockedBy = blockedBy
        self.notes = notes
        self.phase = phase
        self.recheckAfter = recheckAfter
    }

    /// True when the operator is bringing something about and should look again soon.
    package var isChanging: Bool { !steps.isEmpty || waitingFor != nil }

    /// Why a step is taken.
    package func reason(for step: Step) -> String { reasons[step] ?? reason }
}

/// One change to the world. Each may be carried out twice without harm.
package enum Step: Hashable, Sendable {
    /// Choose uid, token and ports for this many members and write them down as `planned`.
    case allocate(members: Int)
    /// Write down a cluster that somebody else has started, as one of ours.
    case adopt(from: String)
    /// Write down the record that the members' directories agree on.
    indirect case adoptRecord(ClusterRecord)
    /// Write down `started`, durably, before anything is.
    case begin
    case start(member: String, as: InitialState)
    /// Write down that a start failed before the member had written anything.
    case withdrawLaunch(member: String)
    case markBootstrapped
    /// SIGTERM, then SIGKILL; done when every exit has been seen.
    case stop(members: [String])
    /// Write down what is wanted of the cluster's processes.
    case latch(ClusterRecord.Desired)
    /// Move everything of the cluster to the trash.
    case discard
    /// Write down that a member is given up, or not wanted any more.
    case retire(member: String, Departure)
    /// Write down that it is wanted again.
    case recall(member: String)
    /// Stop one member; it is started again because it is down.
    case restart(member: String)
    case moveLeader(to: String)
    /// Take a member off the cluster's list, by its id.
    case remove(id: String)
    /// Move the files of a member that has left to the trash, and forget it.
    case trash(member: String)
    /// Remove what a member had stored that is no more, and nothing else of it.
    case purge(data: String)
    /// Move a member's directory out of another's place, to where it waits for its own.
    case putAside(member: String, from: String)
    /// Move a member's directory to its place.
    case putBack(member: String, from: String)
    /// Choose name and ports for one more member.
    case enlist
    case addLearner(member: String)
    /// Write down the id under which the cluster lists a member.
    case adoptLearner(member: String, id: String)
    case promote(member: String)
    /// Write down that a member has a vote.
    case admit(member: String)
    case compareHashes
    /// Drop all history before the present revision.
    case compact
    case defragment(member: String)
    case disarm([Alarm])
    /// Write down what members are launched with from now on.
    indirect case beginRollout(EtcdCluster)
    /// Write down a member's new launch, and stop it; it is started again because it is down.
    case relaunch(member: String)
    /// Write down a new launch for a member that cannot run with its present one.
    /// keepsEngine: only the engine that it has can read its data.
    case correctLaunch(member: String, keepsEngine: Bool = false)
    /// Write down that a member does well with its new launch.
    case accept(member: String)
    /// Go back to the last good launch of a member, and go no further.
    case rollBack(member: String, why: String)
    /// Write down that no further member gets what is rolled out.
    case haltRollout(why: String)
    /// Write down that every member is launched as was wanted.
    case finishRollout
    /// Write down that the cluster is built anew from this snapshot.
    case beginRestore(PreparedRestore)
    /// Write down that the cluster is built anew from a survivor.
    case beginRecovery
    case cancelRecovery
    /// Read the logs of all that are left, and write down which is the newest.
    case chooseSurvivor
    /// Make a snapshot of all that the survivor holds.
    case salvage
    /// Make the first member of the new cluster from it.
    case buildSeed
    /// Stamp the old members' directories and put them aside.
    case retireOld

    /// What it brings about is complete when a process has ended.
    var endsProcess: Bool {
        switch self {
        case .stop, .restart, .relaunch, .rollBack: true
        default: false
        }
    }

    /// For what waits until it is over.
    package var end: String { "completion of: \(self)" }

    /// It takes something away that serves or could serve.
    package var isDisruptive: Bool {
        switch self {
        case .stop, .discard, .restart, .moveLeader, .remove, .trash, .defragment, .relaunch,
            .rollBack:
            true
        case .purge, .allocate, .adopt, .adoptRecord, .begin, .start, .withdrawLaunch,
            .markBootstrapped, .latch, .retire, .recall, .putAside, .putBack, .enlist, .addLearner,
            .adoptLearner, .promote, .admit, .compareHashes, .compact, .disarm, .beginRollout,
            .correctLaunch, .accept, .haltRollout, .finishRollout, .beginRestore, .beginRecovery,
            .cancelRecovery, .chooseSurvivor, .salvage, .buildSeed, .retireOld:
            false
        }
    }
}

/// The value of `--initial-cluster-state`.
package enum InitialState: String, Hashable, Sendable {
    case new
    case existing
}

/// Something the user should know, and which judgement it changes.
package struct Note: Hashable, Sendable {
    package enum Weight: Hashable, Sendable {
        /// Something is broken that the operator does not put right by itself.
        case degraded
        /// The spec asks for something that is not done.
        case unmet
        /// The spec asks for something that is being done.
        case underway
    }

    package var weight: Weight
    /// One word in CamelCase that programs may compare.
    package var reason: String
    package var message: String
    /// The member it is about; empty: the cluster.
    package var member: String

    package init(_ weight: Weight, _ reason: String, _ message: String, member: String = "") {
        self.weight = weight
        self.reason = reason
        self.message = message
        self.member = member
    }

    /// True when the other tells of the same thing. What is wrong with a member may be worded a
    /// little differently each time, and is the same as long as the reason is.
    package func isAbout(_ other: Note) -> Bool {
        guard reason == other.reason, member == other.member else { return false }
        return !member.isEmpty || message == other.message
    }
}

/// `1 member`, `3 members`.
package func counted(_ count: Int, _ noun: String) -> String {
    "\(count) \(noun)\(count == 1 ? "" : "s")"
}
