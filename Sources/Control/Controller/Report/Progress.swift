package import ClusterAPI

/// What a running operator reports to a listener, such as the terminal.
package indirect enum Progress: Hashable, Sendable {
    /// The operator has locked the state directory, and reattached to `adopted` running members.
    /// `isNew`: no operator has used the directory before.
    case started(stateDirectory: String, isNew: Bool, adopted: Int)
    /// A spec file that was not accepted, with file, line and column; once per change of the file.
    case specProblem(String)
    /// A file or object that was skipped because it is not a spec.
    case specNote(String)
    /// A cluster's status after a reconcile that changed it.
    case status(ClusterName, ClusterStatus)
    case event(Event)
    /// The operator exits: how many members keep running, and how many it stopped.
    case leaving(running: Int, stopped: Int)
}
