import Adapters
import ClusterModel
import Synchronization

/// Encodes the requests to one cluster's agents.
///
/// Encoding the record would be the largest cost of a reconcile. So it is encoded once for all
/// members, and its text is inserted into the requests that are sent most often.
package final class RequestEncoder: Sendable {
    private struct Observe: Encodable {
        let recipient: AgentRequest.Recipient
        let cursor: AgentReport.Cursor?
    }

    private struct Execute: Encodable {
        let recipient: AgentRequest.Recipient
        let uid: String
        let serial: MemberCommand.Serial
    }

    private let last = Mutex<(record: ClusterRecord, json: [UInt8])?>(nil)

    package init() {}

    package func encode(_ request: AgentRequest.Observe) -> [UInt8] {
        let rest = Observe(recipient: request.recipient, cursor: request.cursor)
        return encode(rest, adding: request.record, at: ["record"])
    }

    package func encode(_ request: AgentRequest.Execute) -> [UInt8] {
        guard case .updateCopy(let record) = request.order else {
            return JSON.encode(request, pretty: false)
        }
        let rest = Execute(recipient: request.recipient, uid: request.uid, serial: request.serial)
        return encode(rest, adding: record, at: ["order", "updateCopy", "record"])
    }

    private func encode(
        _ object: some Encodable,
        adding sent: AgentRecord,
        at keys: [String]
    ) -> [UInt8] {
        var body = JSON.encode(object, pretty: false)
        body[body.count - 1] = UInt8(ascii: ",")
        body += keys.map { "\"\($0)\":" }.joined(separator: "{").utf8
        body += encodeRecord(sent)
        body += repeatElement(UInt8(ascii: "}"), count: keys.count)
        return body
    }

    private func encodeRecord(_ sent: AgentRecord) -> [UInt8] {
        guard let record = sent.whole else { return JSON.encode(sent, pretty: false) }
        let json: [UInt8] = last.withLock { last in
            if let last, last.record == record { return last.json }
            let json = JSON.encode(record, pretty: false)
            last = (record, json)
            return json
        }
        let derived = JSON.encode(sent.derived, pretty: false)
        return JSON.adding(AgentRecord.Key.derived.rawValue, derived, to: json)
    }
}
