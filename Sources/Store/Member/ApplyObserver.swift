package import Keyspace

/// Lets the shell, which has the clock, time the commands that a member applies. A large command
/// takes several turns between the two calls.
package protocol ApplyObserver: AnyObject {
    func willApply()
    func didApply(_ request: LogRequest, _ result: Result<ApplyResponse, EtcdError>)
}
