extension MemberSimulation {
    /// The checkers of the members and core worlds.
    package static let checkerNames: [String] = [
        AcknowledgedWritesChecker.name, AppliedOnceChecker.name, AppliedStateChecker.name,
        ReferenceHistory.name, CommittedLogChecker.name, DurabilityChecker.name, LeaderChecker.name,
        LeaseChecker.earlyName, LeaseChecker.equalName, LeaseChecker.foundName,
        LeaseChecker.lateName, LeaseChecker.replacedName, LeaseChecker.wholeName,
        LinearizabilityChecker.name, LogMatchingChecker.name, MembershipChecker.name,
        QuorumChecker.name, RevisionChecker.name, WatchChecker.endName, WatchChecker.name,
        World.admissionChecker, World.logMemoryChecker, World.logReadChecker, World.joinChecker,
        "a snapshot that was taken is there", "answers fit their requests", "convergence",
        "damaged logs are noticed", "members start again", "messages survive the wire",
        "no invariant breaks", "nodes start again", "progress after the faults",
    ]
}
