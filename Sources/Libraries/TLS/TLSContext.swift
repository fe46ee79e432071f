import Synchronization

/// The TLS state shared by all connections of one server or client.
///
/// Changed files apply to the next handshake; open connections are not affected. If the changed
/// files cannot be loaded, the last good set stays in use and `onReloadFailure` is called once.
package final class TLSContext: Sendable {
    let settings: TLSSettings
    let isServer: Bool
    private let onReloadFailure: @Sendable (TLSError) -> Void
    private let state: Mutex<State>

    private struct State: Sendable {
        var configuration: TLSConfiguration
        /// Taken before the files were read, so that a change in between causes another reload.
        var stamps: [FileStamp]
        var reportedStamps: [FileStamp]?

        init(_ settings: TLSSettings, isServer: Bool) throws(TLSError) {
            stamps = settings.paths.map { FileStamp($0) }
            configuration = try TLSConfiguration(settings, isServer: isServer)
        }

        /// Returns a failure that has not been reported yet. A failed load is tried again at every
        /// call, because its cause, such as a lack of file descriptors, may pass.
        mutating func refresh(_ settings: TLSSettings, isServer: Bool) -> TLSError? {
            let current: [FileStamp] = settings.paths.map { FileStamp($0) }
            guard current != stamps else { return nil }
            do throws(TLSError) {
                self = try State(settings, isServer: isServer)
                return nil
            } catch {
                guard reportedStamps != current else { return nil }
                reportedStamps = current
                return error
            }
        }
    }

    package convenience init(
        server settings: TLSSettings,
        onReloadFailure: @escaping @Sendable (TLSError) -> Void = { _ in }
    ) throws(TLSError) {
        let state = try State(settings, isServer: true)
        self.init(settings, isServer: true, state, onReloadFailure)
    }

    package convenience init(
        client settings: TLSSettings,
        onReloadFailure: @escaping @Sendable (TLSError) -> Void = { _ in }
    ) throws(TLSError) {
        let state = try State(settings, isServer: false)
        self.init(settings, isServer: false, state, onReloadFailure)
    }

    private init(
        _ settings: TLSSettings,
        isServer: Bool,
        _ state: State,
        _ onReloadFailure: @escaping @Sendable (TLSError) -> Void
    ) {
        self.settings = settings
        self.isServer = isServer
        self.state = Mutex(state)
        self.onReloadFailure = onReloadFailure
    }

    /// The configuration for a new connection.
    func currentConfiguration() -> TLSConfiguration {
        let failure: TLSError? = state.withLock { $0.refresh(settings, isServer: isServer) }
        if let failure { onReloadFailure(failure) }
        return state.withLock { $0.configuration }
    }
}
