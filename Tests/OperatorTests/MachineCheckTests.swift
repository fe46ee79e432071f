import ClusterAPI
import ClusterModel
import Foundation
import MachineOperator
import ProcessesAndFiles
import TestKit
import Testing

@Suite struct MachineCheckTests {
    private func file(_ spec: String, in folder: String = "/nonexistent") -> SpecFile {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: a}
            spec: {\(spec)}
            """
        return SpecFile(path: "\(folder)/a.yaml", bytes: Array(text.utf8))
    }

    @Test(arguments: [
        ("backup: {timeZone: Europe/Lisbn}", "spec.backup.timeZone"),
        ("engine: {type: etcd, etcd: {binary: /nonexistent/etcd}}", "does not exist"),
        ("engine: {type: etcd, etcd: {binary: /etc/passwd}}", "is not executable"),
        ("engine: {type: etcd, etcd: {binary: no-such-etcd}}", "is not in PATH"),
        ("backup: {store: {file: {path: /nonexistent/b/}}}", "directory /nonexistent does not"),
        ("backup: {encryption: {keyFile: /etc/passwd}}", "chmod 600"),
        ("standby: {cluster: b, store: {file: {path: /nonexistent}}}", "/nonexistent does not"),
        ("storage: {paths: [/etc/passwd]}", "is not a directory"),
        ("restore: {id: r, from: {file: gone.db}}", "/nonexistent/gone.db does not exist"),
        ("network: {address: 203.0.113.77}", "cannot listen"),
    ])
    func `a spec field that would fail on this machine causes a warning`(spec: String, says: String)
        throws
    {
        let warnings = try #require(file(spec).declarations.first).machineWarnings()
        #expect(warnings.map(\.severity) == [.warning])
        #expect(warnings.first?.mark?.line == 4)
        #expect(warnings.first?.description.contains(says) == true, "\(warnings)")
    }

    @Test(arguments: [("/etc/passwd", 0), ("/etc", 1), ("/nonexistent/a.key", 1)])
    func `an external etcd's TLS key must be a file, but may have any permissions`(
        key: String,
        count: Int
    ) throws {
        let spec =
            "backup: {store: {file: {path: /var/new-store}}}, external: {endpoints: "
            + "[\"https://a:2379\"], tls: {certFile: /etc/passwd, keyFile: \(key)}}"
        let warnings = try #require(file(spec).declarations.first).machineWarnings()
        #expect(warnings.map(\.path) == Array(repeating: "spec.external.tls.keyFile", count: count))
    }

    private static let passwordFiles: [([UInt8], String?)] = [
        (Array("a b\r\n".utf8), nil),
        ([0xFF, 0xFE, 0x61, 0, 0x0D, 0, 0x0A, 0], nil),
        (Array("a \n".utf8), "the password of root ends with a space"),
        ([0x61, 0xE9, 0x0A], "line 1 is not UTF-8 text"),
    ]

    @Test(arguments: passwordFiles)
    func `a root password with trailing spaces or in another encoding causes a warning`(
        bytes: [UInt8],
        says: String?
    ) throws {
        let folder = try TemporaryDirectory("etcd-operator-password")
        defer { folder.remove() }
        let path = "\(folder.path)/root"
        try Data(bytes).write(to: URL(fileURLWithPath: path))
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
        let spec = "tls: {mode: Auto}, auth: {enabled: true, rootPassword: {file: \(path)}}"
        let warnings = try #require(file(spec).declarations.first).machineWarnings()
        #expect(warnings.count == (says == nil ? 0 : 1), "\(warnings)")
        if let says { #expect(warnings.first?.description.contains(says) == true, "\(warnings)") }
    }

    @Test func `a no-break space that changes a spec's structure is its first error`() {
        let errors = file("replicas:\u{A0}3").errors
        #expect(errors.first?.contains("a.yaml:4:8: error: found a no-break space") == true)
        #expect(file("replicas:5").errors.first?.contains("found no space after a colon") == true)
    }

    @Test func `curly quotes around a value are refused, unless they are quoted too`() {
        let errors = file("backup: {store: {file: {path: “backups”}}}").errors
        #expect(errors.first?.contains("found curly quotes") == true)
        #expect(file("backup: {store: {file: {path: '“backups”'}}}").errors.isEmpty)
    }

    @Test func `a spec that fits this machine has no warnings`() throws {
        let fitting = file(
            "engine: {type: etcd, etcd: {binary: sh}}, network: {address: localhost}, "
                + "backup: {store: {file: {path: /var/new-store}}}"
        )
        #expect(fitting.warnings.isEmpty)
        #expect(try #require(fitting.declarations.first).machineWarnings().isEmpty)
    }

    @Test func `a metrics port for several members causes a warning, but not on Kubernetes`() {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: a}
            spec: {replicas: 3, settings: {extraArgs: {listen-metrics-urls: "http://[::1]:2381"}}}
            """
        let local = SpecFile(path: "/a.yaml", bytes: Array(text.utf8))
        #expect(local.errors.isEmpty && local.warnings.count == 1)
        #expect(local.warnings.first?.hasPrefix("/a.yaml:4:") == true)
        let served = SpecFile(path: "/a.yaml", bytes: Array(text.utf8), runtime: .kubernetes)
        #expect(served.errors.isEmpty && served.warnings.isEmpty)
    }

    @Test(arguments: ["~/backups", "$HOME/backups", "s3://copies/etcd"])
    func `a path with ~, a variable or a URL scheme causes a warning`(path: String) {
        let warnings = file("backup: {store: {file: {path: \"\(path)\"}}}").warnings
        #expect(warnings.count == 1)
        #expect(warnings.first?.contains("use an absolute path") == true)
    }

    @Test func `the path checks cover every path field of the schema`() {
        var fields: Set<String> = []
        for field in EtcdCluster.schema.fields {
            if case .paths = field.type { fields.insert(field.path.description) }
            if field.type == .text(.path) { fields.insert(field.path.description) }
        }
        #expect(Set(ClusterSpec().pathsByField.keys) == fields)
    }

    @Test(arguments: [(23_980, 0), (23_981, 1), (24_000, 1), (24_019, 1), (24_020, 0)])
    func `an overlap with the ports of another cluster is a warning`(other: Int, count: Int) throws
    {
        let declaration = try #require(file("network: {basePort: 24000}").declarations.first)
        let blocks = [ClusterName(name: "a"): 24_000, ClusterName(name: "b"): other]
        #expect(declaration.portWarnings(given: blocks).count == count)
    }

    @Test func `a spec accepts IPv6 in brackets, and the error says when quotes are needed`() throws
    {
        let text = "network: {address: [FD00::1]}, adopt: {endpoint: \"http://[::1]:2379\"}"
        let spec = try #require(file(text).clusters.first).spec
        #expect(spec.network.address == "fd00::1")
        #expect(spec.adopt == "http://[::1]:2379")
        #expect(file("network: {address: [::1]}").errors.first?.contains("in quotes") == true)
    }

    @Test func `a binary is looked up in PATH unless it is, or was, in the spec file's directory`()
        throws
    {
        let folder = try TemporaryDirectory("etcd-operator-binary")
        defer { folder.remove() }
        let text = "engine: {type: etcd, etcd: {binary: sh}}"
        let searched = file(text, in: folder.path)
        #expect(searched.clusters.first?.spec.engine == .etcd(version: nil, binary: "sh"))

        let beside = "\(folder.path)/sh"
        try Data().write(to: URL(fileURLWithPath: beside))
        #expect(findProgram("sh", in: "\(folder.path):/bin") == "/bin/sh")
        let cluster = try #require(file(text, in: folder.path).clusters.first)
        #expect(cluster.spec.engine == .etcd(version: nil, binary: beside))

        try FileManager.default.removeItem(atPath: beside)
        let record = ClusterRecord(cluster: cluster, uid: "u", token: "t", slots: [], source: "")
        #expect(searched.cluster(for: record)?.spec.engine == cluster.spec.engine)
    }
}
