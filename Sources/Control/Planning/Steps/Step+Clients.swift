extension Step {
    /// The step stops a working member, and can wait until new connections go to the others. A
    /// restore, a rollback and the restart of an unresponsive member do not wait.
    package var divertsClients: Bool {
        switch self {
        case .update, .remove: true
        default: false
        }
    }
}
