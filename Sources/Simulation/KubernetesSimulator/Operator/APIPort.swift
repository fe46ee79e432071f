import KubernetesAPI
import KubernetesRuntime
import OperatorSimulator
import SimulationKit

/// One operator's connection to the API server.
struct APIPort: APIServer {
    let process: OperatorProcess
    /// Without a delay, a read draws no random number, and so shifts no pinned seed.
    var delaysReads = true

    private var world: KubernetesWorld { process.world }

    func send(_ request: APIRequest) async throws(APIError) -> Object {
        if request.isWrite {
            guard mayWrite(request) else { throw failure(request, "the lease is lost") }
            await process.delayMutation()
        } else if delaysReads {
            await process.delay()
        }
        if process.isDead { throw failure(request, "the operator has exited") }
        if world.isActive(.apiOutage) { throw failure(request, "connection refused") }
        if request.resource == .secrets, request.name.hasPrefix("tenant-"),
            world.isActive(.credentialsOutage)
        {
            throw APIError(status: 500, reason: "InternalError", message: "cannot decrypt")
        }
        if let response = try world.teams.handle(request) { return response }
        if request.resource == .events { return try record(event: request) }
        if request.resource == .quotas { world.publishQuota() }
        guard request.isWrite else { return try world.store.handle(request) }
        // A deposed operator's status would hide the new leader's until its next change. No checker
        // covers that.
        if request.isStatus, process.isDeposed { throw failure(request, "timed out") }

        let response = try write(request)
        guard world.strikes(.lostAnswer) else { return response }
        world.note(.write, "the response is lost")
        throw failure(request, "connection reset")
    }

    /// The real operator checks its Lease before every write. Here a deposed one may still update
    /// its record, which the compare-and-swap alone must protect.
    private func mayWrite(_ request: APIRequest) -> Bool {
        guard process.isDeposed else { return true }
        let epoch: UInt64 = process.records?.epoch ?? 0
        return request.verb == .update && request.resource == .configMaps && epoch > 0
    }

    private func failure(_ request: APIRequest, _ message: String) -> APIError {
        APIError(status: 0, message: message).naming(request.description)
    }

    private func write(_ original: APIRequest) throws(APIError) -> Object {
        var request = injectBug(into: original)
        let store = world.store
        if request.verb == .update, world.strikes(.writeConflict) {
            let mark = Object.string("\(world.stage.now)")
            store.edit(request.resource, request.name) { $0["metadata", "labels", "seen"] = mark }
        }
        if request.verb == .create {
            request.body = try world.admit(request.body, as: request.resource)
        }
        if request.query["dryRun"] != nil {
            guard request.verb == .create else { return request.body }
            return try store.handle(request)
        }
        let before = store.get(request.resource, request.name)
        let response: Object
        do throws(APIError) {
            response = try store.handle(request)
        } catch {
            world.note(.write, "\(process.name): \(request) fails: \(error)")
            throw error
        }
        trace(request)
        if request.isStatus, request.resource == .etcdClusters {
            world.publishedWait = world.stalledWait
            world.checker.operatorPublished(response)
        }
        if request.resource == .configMaps, request.name == KubernetesWorld.recordName, let before {
            world.checker.operatorSaved(record: response, over: before)
        }
        if request.resource == .statefulSets, before?["spec"] != response["spec"],
            let statefulSet = world.statefulSet
        {
            world.checker.operatorScaled(statefulSet)
        }
        if request.verb == .delete, let before, !before.isTerminating {
            if request.resource == .claims { world.checker.operatorDeleted(claim: before) }
            if request.resource == .pods { world.checker.operatorDeleted(pod: before) }
        }
        return response
    }

    private func trace(_ request: APIRequest) {
        var text = "\(process.name): \(request)"
        if request.verb == .mergePatch { text += " \(request.body.json)" }
        if request.resource == .disruptionBudgets {
            text += ", minAvailable \(request.body["spec", "minAvailable"].json)"
        }
        world.note(request.verb == .delete ? .ask : .write, text)
    }

    /// Events are traced and counted, but not stored: their names differ between processes.
    private func record(event request: APIRequest) throws(APIError) -> Object {
        guard request.verb == .create else {
            throw APIError(status: 404, reason: "NotFound", message: "not found")
        }
        let event = request.body
        let reason: String = event["reason"].stringValue ?? ""
        let message: String = event["message"].stringValue ?? ""
        let isNormal = event["type"].stringValue == "Normal"
        if isNormal, let step = CoverageCounter(rawValue: "step" + reason) {
            world.stage.count(step)
        }
        world.note(isNormal ? .message : .answer, "\(process.name): event \(reason): \(message)")
        return event
    }

    private func injectBug(into original: APIRequest) -> APIRequest {
        guard let bug = world.options.bug else { return original }
        var request = original
        if request.resource == .disruptionBudgets {
            let isRaised = request.body.annotations["etcd-operator.dev/evictions-held"] != nil
            var minimum: Int64 = request.body["spec", "minAvailable"].intValue ?? 0
            if bug == .emptyBudget { minimum = 0 }
            if bug == .skipsEvictionHold, isRaised { minimum -= 1 }
            request.body["spec", "minAvailable"] = .integer(minimum)
        }
        if bug == .replacesClaims, request.resource == .pods, request.verb == .create,
            let claim = world.store.get(.claims, request.body.claimName), claim.phase == "Bound"
        {
            world.checker.operatorDeleted(claim: claim)
            world.store.delete(.claims, claim.name)
        }
        return request
    }
}
