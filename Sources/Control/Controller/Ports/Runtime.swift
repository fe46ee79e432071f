package import ClusterAPI
package import ClusterModel

/// Gives the members of one cluster their addresses, or finds those of members to adopt.
package protocol Placement: Sendable {
    /// Chooses addresses for the first members of a new cluster.
    func place(
        members count: Int,
        for spec: ClusterSpec,
        uid: String
    ) async throws(OperatorError) -> [ClusterRecord.Slot]

    /// The addresses of a cluster that has never run: the recorded ones, or others if the runtime
    /// chose them and one has been taken since.
    func confirmPlacement(
        of record: ClusterRecord
    ) async throws(OperatorError) -> [ClusterRecord.Slot]

    /// Throws if another cluster or process has one of these addresses.
    func checkFree(
        _ slots: [ClusterRecord.Slot],
        for record: ClusterRecord
    ) async throws(OperatorError)

    /// Throws if another cluster or process has the metrics port of one of these slots.
    func checkMetricsPorts(of slots: [ClusterRecord.Slot], uid: String) async throws(OperatorError)

    /// Why nothing can listen at this address, on any port; nil if something can.
    func fault(ofAddress address: String) async -> String?

    func placeNewMember(
        of record: ClusterRecord,
        in network: ClusterSpec.Network
    ) async throws(OperatorError) -> ClusterRecord.Slot

    /// Keeps the recorded addresses from being given to another cluster.
    func reserve(_ record: ClusterRecord) async

    /// Frees the addresses of a cluster that was deleted, or whose record could not be saved.
    func release(uid: String) async

    /// Why the etcd at this client URL cannot be adopted; nil if it can.
    func adoptionBlocker(at clientURL: String) async -> String?

    /// Nil if the runtime has no StatefulSets.
    var adoptionSource: (any AdoptionSource)? { get }

    var runtimeKind: RuntimeKind { get }
}

/// Runs the members of one cluster.
package protocol Runtime: Sendable {
    // MARK: - Observing

    /// Finds members that are already running. Called once before each observation.
    func refresh() async throws(OperatorError)

    /// The member's exits since the last call, oldest first.
    func takeExits(of member: String) async -> [MemberExit]

    func observe(_ member: String) async -> ProcessObservation

    /// The number of slow WAL syncs that the member has logged since the last call.
    func takeSlowSyncs(of member: String) async -> Int

    /// Describes each process that uses data of this cluster that belongs to none of these members.
    func strays(besides members: [String]) async -> [String]

    // MARK: - Starting and stopping

    /// Prepares everything that a start needs, and throws if the member could not run. Called
    /// before the start is recorded, so that a failure here leaves the member unlaunched.
    ///
    /// - Returns: What the start has to wait for; nil if it can go ahead.
    func provide(for member: ClusterRecord.Member) async throws(OperatorError) -> String?

    /// Called before a step takes a serving voter out of service. A runtime that evicts members
    /// by itself holds evictions back until it can see that the voter is out.
    ///
    /// - Parameter others: The other serving voters, on which the step relies.
    /// - Returns: What the step has to wait for; nil if it can go ahead.
    func admitDisruption(
        of member: String,
        relyingOn others: [String]
    ) async throws(OperatorError) -> String?

    /// Called before an admitted step stops or removes a serving voter, until it returns nil, which
    /// it does within a bounded time. Clients return by themselves if the step does not follow.
    ///
    /// - Returns: What the step has to wait for; nil once new connections go to the others.
    func divertClients(from member: String, to others: [String]) async -> String?

    /// Starts a member, unless its data is in use.
    ///
    /// - Parameter binary: As `BinaryStore` returned it.
    /// - Returns: A description of what was started, for the journal.
    func start(
        _ member: ClusterRecord.Member,
        binary: String,
        arguments: [String],
        as state: InitialState
    ) async throws(OperatorError) -> String

    /// Asks a member to exit, and kills it once it has been asked for `gracePeriod`. Does not wait:
    /// the exit shows in `takeExits`.
    ///
    /// - Returns: A description of what was signaled, for the journal; nil if nothing was.
    func stop(_ member: String, gracePeriod: Duration) async throws(OperatorError) -> String?
}

package struct ProcessObservation: Hashable, Sendable {
    package var state: ProcessState
    /// It was asked to exit and has not done so yet.
    package var isStopping: Bool
    /// When it was killed for not exiting, on the monotonic clock.
    package var killedAt: Duration?
    /// The name of its node, if that is cordoned or about to be drained.
    package var drainingNode: String?
    /// False while the runtime keeps clients away from it.
    package var receivesClients = true
    /// See `MemberObservation.podFault`.
    package var podFault: String?
    /// False if its host name has not resolved to its current address yet.
    package var isNameResolved = true
    /// That of its agent; nil without one that responds.
    package var release: MemberRelease?

    package init(state: ProcessState, isStopping: Bool = false, killedAt: Duration? = nil) {
        self.state = state
        self.isStopping = isStopping
        self.killedAt = killedAt
    }
}

package struct MemberExit: Hashable, Sendable {
    package let cause: ExitCause
    /// On the monotonic clock.
    package let at: Duration
    package let ranFor: Duration
    /// The runtime started this process and saw it exit, so nothing else can have run since.
    package let witnessed: Bool

    package init(cause: ExitCause, at: Duration, ranFor: Duration, witnessed: Bool) {
        self.cause = cause
        self.at = at
        self.ranFor = ranFor
        self.witnessed = witnessed
    }
}
