import KubernetesAPI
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
            try await eventually("the third watch") { server.requests.count == 6 }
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
