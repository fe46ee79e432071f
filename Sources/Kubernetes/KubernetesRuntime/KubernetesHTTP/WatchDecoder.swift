import KubernetesAPI
import Synchronization

/// Splits the body of one watch response into events, one per line.
final class WatchDecoder: Sendable {
    typealias Handler = @Sendable (_ type: String, _ object: Object) -> Void

    private let onEvent: Handler
    private let partialLine = Mutex<[UInt8]>([])
    private let storedFailure = Mutex<APIError?>(nil)

    init(_ onEvent: @escaping Handler) {
        self.onEvent = onEvent
    }

    /// The error event or invalid line that ended the watch.
    var failure: APIError? { storedFailure.withLock { $0 } }

    /// Returns false once the watch has failed.
    func receive(_ piece: [UInt8]) -> Bool {
        var lines: [[UInt8]] = []
        var line: [UInt8] = partialLine.withLock { $0 }
        for byte in piece {
            if byte != UInt8(ascii: "\n") {
                line.append(byte)
            } else if !line.isEmpty {
                lines.append(line)
                line = []
            }
        }
        let rest = line
        partialLine.withLock { $0 = rest }
        for complete in lines {
            guard let error = deliver(complete) else { continue }
            storedFailure.withLock { $0 = error }
            return false
        }
        return true
    }

    private func deliver(_ line: [UInt8]) -> APIError? {
        guard let event = try? Object(json: line), let type = event["type"].stringValue else {
            return APIError(status: 0, reason: "InvalidEvent", message: "received an invalid event")
        }
        let object = event["object"]
        if type == "ERROR" {
            return APIError(
                status: Int(object["code"].intValue ?? 500),
                reason: object["reason"].stringValue ?? "",
                message: object["message"].stringValue ?? "received an error event"
            )
        }
        onEvent(type, object)
        return nil
    }
}
