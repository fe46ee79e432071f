import AgentProtocol

/// Decides how long a step waits for its member to leave the client Service. Times are monotonic.
package struct ServiceDrain: Sendable {
    /// How long one command keeps the Pod unready. If the step is dropped, or the operator dies,
    /// the member then returns to the Service.
    package static let orderDuration = Duration.seconds(15)
    /// The step goes ahead after this long, even if the kubelet still reports the Pod as ready.
    package static let timeout = Duration.seconds(10)

    private var since = Duration.zero
    private var lastOrder: Duration?
    private var unreadySince: Duration?
    private var hadLapsed = false
    package private(set) var isOver = false

    package init() {}

    /// Notes that the agent was sent `MemberCommand.leaveService`.
    package mutating func noteLeaveCommand(at now: Duration, isPodReady: Bool) {
        let hasLapsed = lastOrder.map { now - $0 >= Self.orderDuration } ?? false
        // Starting over twice in a row could block the step for as long as reconciles are slow.
        if lastOrder == nil || (hasLapsed && !hadLapsed) {
            since = now
            unreadySince = nil
        }
        hadLapsed = hasLapsed
        lastOrder = now
        unreadySince = isPodReady ? nil : (unreadySince ?? now)
        let unreadyFor: Duration = now - (unreadySince ?? now)
        isOver = unreadyFor >= serviceRoutingDelay || now - since >= Self.timeout
    }
}
