package import Keyspace

extension Member {
    /// Applies all committed entries and commits them to the backend, for a member that is not
    /// running. Sends no messages and writes nothing to the WAL, so a single voter that campaigns
    /// here never wins.
    package func replay() throws(BackendError) {
        while true {
            let turn = turn(backendDue: true)
            if let batch = turn.backend {
                try backend.commit(batch)
                committed(batch.number)
            } else if !turn.hasMore {
                return
            }
        }
    }
}
