import ClusterAPI
import ClusterModel
import KubernetesAPI
import KubernetesRuntime
import Logging
import Synchronization
import TestKit
import Testing

@Suite struct InformerTests {
    private final class Changes: Sendable {
        let lines = Mutex<[String]>([])
    }

    private func pod(_ name: String, _ version: String) -> Object {
        var pod: Object = ["metadata": ["namespace": "n", "name": .string(name)]]
        pod["metadata", "resourceVersion"] = .string(version)
        return pod
    }

    private func page(
        _ items: [Object],
        _ version: String,
        next: String = ""
    ) -> ScriptedAPIServer.Response {
        let metadata: Object = ["resourceVersion": .string(version), "continue": .string(next)]
        return .ok(["metadata": metadata, "items": .list(items)])
    }

    private func events(_ events: KeyValuePairs<String, Object>) -> ScriptedAPIServer.Response {
        var body = ""
        for (kind, object) in events {
            let event: Object = ["type": .string(kind), "object": object]
            body += "\(event.json)\n"
        }
        return ScriptedAPIServer.Response(status: 200, body: body)
    }

    @Test
    func `an informer drops unneeded fields from objects and keeps its label index up to date`()
        async throws
    {
        func member(_ name: String, of group: String) -> Object {
            var object = pod(name, "1")
            object["metadata", "labels", "group"] = .string(group)
            object["padding"] = "x"
            return object
        }
        let script: [ScriptedAPIServer.Response] = [
            page([member("a", of: "x"), member("b", of: "x"), member("c", of: "x")], "1"),
            events(["MODIFIED": member("b", of: "y"), "DELETED": member("c", of: "x")]),
        ]
        try await ScriptedAPIServer.run(script) { server, configuration in
            let informer = Informer(
                client: KubernetesClient(configuration),
                resource: .pods,
                reduce: { $0.keeping("metadata") },
                group: { $0.labels["group"] },
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
            )
            let task = Task { await informer.run { _, _ in } }
            defer { task.cancel() }
            try await eventually("the second watch") { server.requests.count >= 3 }
            #expect(informer.objects(in: "x").map { $0.name } == ["a"])
            #expect(informer.objects(in: "y").map { $0.name } == ["b"])
            #expect(informer.objects.allSatisfy { $0["padding"].isNull })
        }
    }

    @Test
    func `a cluster's EtcdUsers count as loading until the informer's first list arrives`()
        async throws
    {
        try await ScriptedAPIServer.run([page([], "1")]) { _, configuration in
            let informer = Informer(
                client: KubernetesClient(configuration),
                resource: .pods,
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
            )
            let cluster = ClusterName(namespace: "n", name: "db")
            #expect(DeclaredUsers(of: cluster, in: informer).isLoading)
            let task = Task { await informer.run { _, _ in } }
            defer { task.cancel() }
            try await eventually("the first list") { informer.hasSynced }
            #expect(!DeclaredUsers(of: cluster, in: informer).isLoading)
        }
    }

    @Test func `an informer without watch permission notices a deletion by listing`() async throws {
        let script: [ScriptedAPIServer.Response] = [
            page([pod("a", "1")], "1"), .failure(403, "Forbidden"), page([], "2"),
        ]
        try await ScriptedAPIServer.run(script) { server, configuration in
            let informer = Informer(
                client: KubernetesClient(configuration),
                resource: .services,
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
            )
            let task = Task { await informer.run { _, _ in } }
            defer { task.cancel() }
            try await eventually("the second watch") { server.requests.count >= 4 }
            #expect(informer.hasSynced)
            #expect(informer.objects.isEmpty)
        }
    }

    @Test func `an informer resumes from a bookmark and lists again after 410`() async throws {
        // Larger than one read, so the event arrives in pieces.
        var large = pod("c", "3")
        large["padding"] = .string(String(repeating: "x", count: 40_000))
        let script: [ScriptedAPIServer.Response] = [
            page([pod("a", "1")], "2", next: "more"),
            page([pod("b", "2")], "2"),
            events(["ADDED": large, "DELETED": pod("a", "4"), "BOOKMARK": pod("", "7")]),
            events(["ERROR": ["code": 410, "reason": "Expired"]]),
            page([pod("b", "2")], "9"),
        ]
        try await ScriptedAPIServer.run(script) { server, configuration in
            let informer = Informer(
                client: KubernetesClient(configuration),
                resource: .pods,
                labelSelector: "k=v",
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
            )
            #expect(!informer.hasSynced)
            let changes = Changes()
            let task = Task {
                await informer.run { old, new in
                    var line = "\(old?.name ?? "")>\(new?.name ?? "")"
                    if let old, old[Informer.finalStateUnknown].boolValue == true { line += "?" }
                    changes.lines.withLock { $0.append(line) }
                }
            }
            defer { task.cancel() }
            try await eventually("the third watch") { server.requests.count >= 6 }
            task.cancel()
            await task.value

            let lines: [String] = server.requests.map { $0.line }
            #expect(lines[1] == "GET /api/v1/pods?continue=more&labelSelector=k%3Dv&limit=200")
            #expect(lines[2].contains("resourceVersion=2&"))
            #expect(lines[3].contains("resourceVersion=7&"))
            #expect(lines[4] == lines[0])
            #expect(lines[5].contains("resourceVersion=9&"))
            let reported: [String] = changes.lines.withLock { $0 }
            #expect(reported.sorted() == [">a", ">b", ">c", "a>", "c>?"])
            #expect(informer.hasSynced)
            #expect(informer.objects.count == 1)
            #expect(informer.object(namespace: "n", name: "b")?.resourceVersion == "2")
        }
    }
}
