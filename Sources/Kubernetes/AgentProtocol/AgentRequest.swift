package import ClusterModel

/// The bodies of POST /v1/observe and /v1/order. The response is an `AgentReport` or
/// `AgentCommandResult` with status 200, or an `OperatorError` with `failureStatus`.
package enum AgentRequest {
    package static let observePath = "/v1/observe"
    package static let orderPath = "/v1/order"
    /// Takes a `Recipient`, and returns a `TraceReport`.
    package static let tracePath = "/v1/trace"
    package static let failureStatus = 409

    /// The agent that a request is for. A Pod's IP address may pass to another Pod at any time.
    package struct Recipient: Hashable, Sendable, Codable {
        package var member: String
        package var podUID: String

        package init(member: String, podUID: String) {
            self.member = member
            self.podUID = podUID
        }
    }

    package struct Observe: Sendable, Codable {
        package let recipient: Recipient
        package let record: AgentRecord
        package let cursor: AgentReport.Cursor?

        package init(to recipient: Recipient, record: ClusterRecord, cursor: AgentReport.Cursor?) {
            self.recipient = recipient
            self.record = AgentRecord(record)
            self.cursor = cursor
        }
    }

    package typealias Execute = Command<MemberCommand>

    package struct Command<Body: Sendable & Codable>: Sendable, Codable {
        package let recipient: Recipient
        package let uid: String
        package let serial: MemberCommand.Serial
        package let order: Body

        package init(
            _ order: Body,
            to recipient: Recipient,
            uid: String,
            serial: MemberCommand.Serial
        ) {
            self.recipient = recipient
            self.uid = uid
            self.serial = serial
            self.order = order
        }
    }
}
