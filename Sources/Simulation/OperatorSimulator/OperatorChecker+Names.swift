/// The names of the checks, as used in violations and by `--ignore`.
extension OperatorChecker {
    static let loss = "no acknowledged write is lost"
    static let end = "members end with all that was acknowledged"
    static let beginning = "no member begins anew (11)"
    static let twins = "never two clusters from one (4, 11)"
    static let quorum = "never below quorum by our own hand (13, 16)"
    static let single = "one disruptive step at a time (13)"
    static let used = "no directory is moved while a process uses it (12)"
    static let needed = "nothing that is needed is put away (12)"
    static let deletion = "no log is ever deleted"
    static let haste = "no recovery while a majority has its data (5)"
    static let consent = "no recovery without the consent that is asked for (5)"
    static let absence = "no write that still exists is given up unasked (5)"
    static let obedience = "what was ordered down stays down (14)"
    static let repetition = "no step is repeated with effect (17)"
    static let trial = "what one does not come up with no other gets (15)"
    static let timing = "leaders are fast enough for all (22)"
    static let engine = "no engine gets the other's data"
    static let admission = "no member runs what the spec was refused for (21)"
    static let hibernation = "a cluster of no replicas does not run (14)"
    static let pause = "a paused cluster is left alone (13)"
    static let unasked = "no cluster is deleted unless somebody asks (10)"
    static let sharing = "one operator for one directory"
    static let alarm = "CORRUPT stands while its cause does (19)"
    static let cutOff = "a CA rotation cuts no client off unannounced"
    static let convergence = "convergence"
    static let once = "a restore is carried out once (1)"
    static let target = "a restore brings what was asked for (2)"
    static let safety = "what a restore ends is kept (8)"
    static let revisions = "no revision comes again (28)"
    static let addresses = "client ports last (37)"
    static let compaction = "a long history is reported"
    static let quota = "a member that would not fit the quota votes only to heal"
    static let transfer = "a snapshot that advances is not interrupted (16)"
}

extension OperatorChecker {
    static let allNames: [String] = [
        cutOff, loss, end, beginning, twins, quorum, single, used, needed, deletion, haste, consent,
        obedience, repetition, trial, timing, engine, admission, hibernation, pause, unasked,
        sharing, alarm, convergence, once, target, safety, revisions, addresses, compaction,
        absence, quota, transfer,
    ]
}
