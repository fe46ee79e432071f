import TestKit
import Testing

/// The manual's links resolve, and it lists the reasons that the source has.
@Suite struct ManualTests {
    private func pages() throws -> [SourceFile] {
        try SourceTree.files(in: "Sources", endingIn: ".md")
            + ["README.md", ".github/CONTRIBUTING.md"].map(SourceFile.init(reading:))
    }

    @Test func `every relative link in the manual points to an existing file and heading`() throws {
        for page in try pages() {
            let directory = page.path.split(separator: "/").dropLast().map { "\($0)/" }.joined()
            let text = page.lines.joined(separator: "\n")
            for link in text.matches(of: /\]\(([^):#]*)(?:#([^)]+))?\)/) {
                let target = try SourceFile(
                    reading: link.1.isEmpty ? page.path : directory + link.1
                )
                guard let anchor = link.2 else { continue }
                #expect(anchors(of: target).contains(String(anchor)), "\(page.path): \(link.0)")
            }
        }
    }

    @Test func `Reasons.md lists every event and condition reason in the source`() throws {
        let page = try SourceFile(reading: "Sources/Documentation/Reasons.md").lines.joined()
        let listed = Set(page.split(separator: "`"))
        // CamelCase words that are not reasons: systemd settings, gRPC codes, Kubernetes values,
        // lines of `--version`.
        let others: Set<Substring> = [
            "Canceled", "Create", "Delegate", "Delete", "Update", "KillMode", "List",
            "Implementation", "PermissionDenied", "Release", "Restart", "Unauthenticated",
            "Unavailable", "Unknown", "Unreadable", "None", "Recycle", "Retain",
        ]
        let targets = [
            "ClusterModel", "Rules", "Controller", "Adapters", "ProcessesAndFiles", "BackupJobs",
            "MachineOperator",
            "HostAdapters", "OperatorMetrics",
        ]
        let files = try targets.flatMap(SourceTree.swift(of:))
        // These files contain step kinds, which are not reasons.
        let labels = ["Step+Label.swift", "RebuildStep.swift", "ExternalStep.swift"]
        for file in files where !labels.contains(where: file.path.hasSuffix) {
            for word in file.lines.joined().matches(of: /"([A-Z][a-z][A-Za-z]*)"/).map(\.1)
            where !others.contains(word) {
                #expect(listed.contains(word), "\(file.path): \(word)")
            }
        }
    }

    @Test func `Troubleshooting keeps the sections that released alerts link to`() throws {
        let released: Set = [
            "a-certificate-is-expiring", "a-disk-is-stalled", "a-majority-is-lost",
            "a-member-is-not-scraped", "a-member-is-unresponsive", "a-standby-is-behind",
            "backups-or-drills-fail", "clients-need-a-restart", "data-has-diverged",
            "database-space-exceeded", "elections-are-frequent-or-the-disk-is-slow",
            "first-commands", "the-operator-is-absent", "the-operator-is-blocked",
            "there-is-no-quorum",
        ]
        let page = try SourceFile(reading: "Sources/Documentation/Troubleshooting.md")
        #expect(released.subtracting(anchors(of: page)).isEmpty)
    }

    @Test func `each alert, each remedy and each reason that needs action names a runbook`() throws
    {
        let runbooks = anchors(
            of: try SourceFile(reading: "Sources/Documentation/Troubleshooting.md")
        )
        func check(_ items: [some StringProtocol], _ link: Regex<(Substring, Substring)>) {
            #expect(!items.isEmpty)
            for item in items.map({ String($0) }) {
                let anchor = item.firstMatch(of: link).map { String($0.1) }
                #expect(anchor.map(runbooks.contains) == true, "\(item)")
            }
        }
        let link = /Troubleshooting\.md#([a-z-]+)/
        let alerts = try SourceFile(reading: "Manifests/monitoring/alerts.yaml").lines
        check(Array(alerts.joined().split(separator: "- alert: ").dropFirst()), link)
        let reasons = try SourceFile(reading: "Sources/Documentation/Reasons.md").lines
            .drop { $0 != "## Reasons that need action" }.prefix { $0 != "## Conditions" }
        check(reasons.filter { $0.hasPrefix("| `") }, link)
        // The compiler checks that `runbook` has every case.
        let remedies = try SourceFile(reading: "Sources/Control/ClusterModel/Status/Remedy.swift")
        let lines = remedies.lines.drop { !$0.contains("var runbook") }
        check(lines.filter { $0.contains("\"") }, /"(.*)"/)
    }

    @Test func `each runbook has a scenario, or else Trust.md says that none follows it`() throws {
        let scenarios = try SourceTree.files(in: "Tests/System/runbooks", endingIn: ".py")
            .flatMap(\.lines)
        var followed = Set(scenarios.compactMap { $0.firstMatch(of: /@runbook\("(.*?)"/)?.1 })
        let listed = try SourceFile(reading: "Sources/Documentation/Trust.md").lines
            .drop { $0 != "## Runbooks that no test follows" }
        for name in ["Troubleshooting.md", "ManualRecovery.md"] {
            for line in try SourceFile(reading: "Sources/Documentation/" + name).lines
            where line.hasPrefix("## ")
                && !["## First commands", "## What not to do"].contains(line)
            {
                let heading = line.dropFirst(3)
                let isListed = listed.contains { $0.hasPrefix("- [\(heading)](\(name)#") }
                #expect((followed.remove(heading) != nil) != isListed, "\(name): \(heading)")
            }
        }
        #expect(followed.isEmpty)
    }

    private func anchors(of page: SourceFile) -> [String] {
        page.lines.filter { $0.hasPrefix("#") }.map { heading in
            heading.lowercased().drop { $0 == "#" || $0 == " " }
                .filter { $0.isLetter || $0.isNumber || $0 == " " || $0 == "-" }
                .replacing(" ", with: "-")
        }
    }
}
