import ClusterAPI
import ClusterModel
package import Controller
package import KubernetesAPI
package import Logging
import Synchronization

/// Passes requests on to the API server, and keeps the latest status of each object of any kind.
///
/// If an outdated CRD refuses a status, it writes the part that is accepted, with a warning, and
/// the rest once the CRD is updated. Writers need to know nothing of that.
package final class StatusKeeper: APIServer {
    private struct Entry {
        /// The latest write, with the whole status, whether it succeeded or not.
        var wanted: APIRequest
        /// The parts of the status that the last successful write left out.
        var gaps: [SchemaGap] = []
        /// The status that the API server has; nil if that is unknown.
        var stored: Object?
        var hasEvent = false
        /// Keeps a retry from overtaking a newer status.
        let turn = RequestLimit(1)
    }

    private static let retryInterval = Duration.seconds(30)

    private let server: any APIServer
    private let clocks: Clocks
    private let logger: Logger
    /// By the object's UID.
    private let entries = Mutex<[String: Entry]>([:])

    package init(server: any APIServer, clocks: Clocks, logger: Logger) {
        self.server = server
        self.clocks = clocks
        self.logger = logger
    }

    package func send(_ request: APIRequest) async throws(APIError) -> Object {
        let uid = request.body.uid
        guard request.isStatus, request.verb == .apply, !uid.isEmpty else {
            return try await server.send(request)
        }
        var wanted = request
        wanted.body["status"] = OutdatedCRDWarning.remove(from: request.body["status"])
        let turn: RequestLimit = entries.withLock { all in
            var entry = all[uid] ?? Entry(wanted: wanted)
            entry.wanted = wanted
            all[uid] = entry
            return entry.turn
        }
        guard await turn.acquire() else {
            throw APIError(status: 0, message: "canceled").naming(request.description)
        }
        defer { turn.release() }
        return try await write(wanted, without: entry(uid)?.gaps ?? [], unlessItIs: nil)
    }

    /// The objects with the statuses that the operator observed, published or not.
    package func observed(_ objects: [Object]) -> [Object] {
        objects.map { object in
            guard let known = entry(object.uid) else { return object }
            var result = object
            result["status"] = known.wanted.body["status"]
            return result
        }
    }

    /// Calls `retry` at intervals, until the task is canceled.
    func run(existing: () -> [Object]) async {
        while (try? await Task.sleep(for: Self.retryInterval)) != nil {
            await retry(existing: existing)
        }
    }

    /// Forgets deleted objects, and retries each status that the API server accepted only in part.
    package func retry(existing: () -> [Object]) async {
        // Read first, so that an object that is created meanwhile does not count as deleted.
        let known: [String] = entries.withLock { Array($0.keys) }
        let uids = Set(existing().map { $0.uid })
        for uid in known {
            if uids.contains(uid) {
                await complete(uid)
            } else {
                entries.withLock { $0[uid] = nil }
            }
        }
    }

    private func entry(_ uid: String) -> Entry? { entries.withLock { $0[uid] } }

    private func complete(_ uid: String) async {
        guard let known = entry(uid), !known.gaps.isEmpty else { return }
        guard await known.turn.acquire() else { return }
        defer { known.turn.release() }
        guard let latest = entry(uid) else { return }
        await logger.warnOnFailure("cannot complete a status") {
            _ = try await write(latest.wanted, without: [], unlessItIs: latest.stored)
            if entry(uid)?.gaps.isEmpty == true { entries.withLock { $0[uid]?.hasEvent = false } }
        }
    }

    /// Writes a status, leaving out the fields that each refusal names until the API server accepts
    /// the rest.
    ///
    /// - Parameter stored: A status that need not be written. The result is then `.null`.
    private func write(
        _ wanted: APIRequest,
        without known: [SchemaGap],
        unlessItIs stored: Object?
    ) async throws(APIError) -> Object {
        let uid = wanted.body.uid
        let whole = wanted.body["status"]
        var gaps = known.filter { $0.removed(from: whole) != whole }
        while true {
            let status = Self.status(of: wanted, without: gaps)
            if status == stored { return .null }
            var request = wanted
            request.body["status"] = status
            do throws(APIError) {
                let response = try await server.send(request)
                await noteWrite(request, without: gaps)
                return response
            } catch {
                let count = gaps.count
                for gap in SchemaGap.all(in: error.message.text) {
                    if !gaps.contains(gap), gap.removed(from: status) != status { gaps.append(gap) }
                }
                if gaps.count == count {
                    // The write may have been applied.
                    entries.withLock { $0[uid]?.stored = nil }
                    throw error
                }
            }
        }
    }

    private static func status(of wanted: APIRequest, without gaps: [SchemaGap]) -> Object {
        var status = wanted.body["status"]
        if gaps.isEmpty { return status }
        for gap in gaps { status = gap.removed(from: status) }
        let hasWarnings =
            wanted.resource == APIResource.etcdClusters
            && !gaps.contains(SchemaGap(path: ["warnings"]))
        return OutdatedCRDWarning.add(for: gaps, to: status, hasWarnings: hasWarnings)
    }

    private func noteWrite(_ request: APIRequest, without gaps: [SchemaGap]) async {
        let uid = request.body.uid
        entries.withLock { all in
            all[uid]?.gaps = gaps
            all[uid]?.stored = request.body["status"]
        }
        guard !gaps.isEmpty, entry(uid)?.hasEvent == false else { return }
        entries.withLock { $0[uid]?.hasEvent = true }
        let warning = OutdatedCRDWarning.text(for: gaps)
        logger.warning("\(warning)", metadata: ["request": "\(request.description)"])
        await logger.warnOnFailure("cannot record an event") {
            try await server.create(.events, event(about: request.body, warning))
        }
    }

    private func event(about object: Object, _ message: String) -> Object {
        let now = Object.string(Timestamp(seconds: clocks.wallNow().seconds).description)
        var event: Object = ["type": "Warning", "count": 1]
        event["metadata", "generateName"] = .string("\(object.name)-")
        event["metadata", "namespace"] = .string(object.namespace)
        event["involvedObject"] = object["metadata"].keeping("name", "namespace", "uid")
        event["involvedObject", "apiVersion"] = object["apiVersion"]
        event["involvedObject", "kind"] = object["kind"]
        event["source", "component"] = "etcd-operator"
        event["reason"] = .string(Reason.statusNotSaved.rawValue)
        event["message"] = .string(message)
        event["firstTimestamp"] = now
        event["lastTimestamp"] = now
        return event
    }
}
