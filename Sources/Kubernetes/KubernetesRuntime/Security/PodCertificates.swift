import Adapters
import AgentProtocol
package import ClusterAPI
package import ClusterModel
package import Controller
import KubernetesAPI
import KubernetesModel
import Synchronization

/// Keeps a cluster's certificates in Secrets, and delivers them through the agents.
package struct PodCertificates: Certificates {
    private let runtime: PodRuntime
    private let manager: CertificateManager

    package init(_ runtime: PodRuntime) {
        self.runtime = runtime
        manager = CertificateManager(
            store: CertificateSecrets(runtime: runtime),
            delivery: AgentDelivery(runtime: runtime)
        )
    }

    package func reconcile(
        _ record: ClusterRecord,
        clients: ClientCertificateReports?,
        at now: Timestamp
    ) async -> CertificateObservation? {
        guard var observed = await manager.reconcile(record, clients: clients, at: now) else {
            return nil
        }
        do throws(OperatorError) {
            try await updateAdminSecret(of: record, at: now)
        } catch {
            observed.problem = observed.problem ?? "spec.tls.adminSecret: \(error)"
        }
        return observed
    }

    package func provide(
        for member: ClusterRecord.Member,
        in record: ClusterRecord,
        at now: Timestamp
    ) async throws(OperatorError) -> String? {
        try await manager.provide(for: member, in: record, at: now)
    }

    package func files(
        for user: CertificateHolder,
        held: [String: String],
        in record: ClusterRecord,
        at now: Timestamp
    ) async throws(OperatorError) -> [String: String] {
        try await manager.files(for: user, held: held, in: record, at: now)
    }

    package func revoke(users names: [String], at now: Timestamp) async throws(OperatorError) {
        try await manager.revoke(users: names, at: now)
    }

    private func updateAdminSecret(
        of record: ClusterRecord,
        at now: Timestamp
    ) async throws(OperatorError) {
        let (name, tls) = (ClusterSecret.admin.name(in: record.cluster), record.accepted.spec.tls)
        guard tls.adminSecret == true, tls.mode == .auto else {
            return try await runtime.secrets.remove(name, of: record)
        }
        let secret = try await runtime.secrets.own(name, of: record)
        var held: [String: String] = [:]
        for key in ["tls.crt", "tls.key"] { held[key] = secret?.secretText(key) }
        let files = try await manager.administratorFiles(held: held, in: record, at: now)
        try await runtime.secrets.update(name, with: files, of: record)
    }
}

/// Stores the documents in the Secret `<cluster>-pki`.
private struct CertificateSecrets: CertificateStore {
    let runtime: PodRuntime

    private var name: String { ClusterSecret.pki.name(in: runtime.context.name) }

    func load(_ document: CertificateDocument) async throws(OperatorError) -> [UInt8]? {
        let record = try runtime.currentRecord()
        guard let secret = try await runtime.secrets.own(name, of: record) else {
            guard record.tlsSpec?.mode == .auto, record.hasMembersWithTLS else { return nil }
            // Do not create new CAs: they would lock out every client at once, while the members
            // still work.
            throw OperatorError(
                .notFound,
                "Secret \(name), which holds the CAs in use, does not exist",
                remedy: "restore it; to replace the CAs, create it empty with the label "
                    + "\(MetadataKey.uid)=\(record.uid)"
            )
        }
        return secret.secretText("\(document.rawValue).json").map { Array($0.utf8) }
    }

    func save(_ bytes: [UInt8], as document: CertificateDocument) async throws(OperatorError) {
        let values: [String: String?] = [
            "\(document.rawValue).json": String(decoding: bytes, as: UTF8.self)
        ]
        try await runtime.secrets.update(name, with: values, of: try runtime.currentRecord())
    }

    func read(_ source: ClusterSpec.TLS.Source) async throws(OperatorError) -> CertificateBundle {
        try await runtime.readCertificates(source)
    }
}

/// Sends members their files, and gives applications the Secret `<cluster>-client`.
private struct AgentDelivery: CertificateDelivery {
    let runtime: PodRuntime

    var externalNames: [String] { runtime.shared.externalNames }

    func publish(_ clients: ClientCertificates) async throws(OperatorError) {
        // First, so that the operator keeps its access if the Secret cannot be written.
        runtime.identity.withLock { $0.certificates = clients }
        let name = ClusterSecret.client.name(in: runtime.context.name)
        let record = try runtime.currentRecord()
        let aliases = record.tlsSpec?.secretKeyAliases ?? [:]
        // Remove only our former aliases; keys that others have added stay.
        let former = try await runtime.secrets.own(name, of: record)?.annotations[
            MetadataKey.aliases
        ]
        var files = clients.applicationFiles
        for alias in (former ?? "").split(separator: ",").map(String.init) where files[alias] == nil
        {
            files[alias] = .some(nil)
        }
        for (alias, key) in aliases { files[alias] = files[key] }
        let list: String? = aliases.isEmpty ? nil : aliases.keys.sorted().joined(separator: ",")
        try await runtime.secrets.update(
            name,
            with: files,
            annotations: [MetadataKey.aliases: list],
            of: record
        )
    }

    /// Compares with the agent's last report, so that lost or changed files are sent again.
    func deliver(
        _ files: [CertificateFile],
        to member: ClusterRecord.Member
    ) async throws(OperatorError) -> String? {
        let name = member.name
        let known = runtime.agents[name]
        guard let report = known.evidence.report else { return "\(name): \(known.absence.message)" }
        let digest = AgentReport.CertificateFiles.digest(of: files)
        if report.certificates.digest == digest { return nil }
        do throws(OperatorError) {
            try await runtime.send(.replaceCertificates(files: files), to: name)
        } catch {
            // The Pod was deleted since its report, or another command overtook this one.
            if error.code == .control || error.code == .refused { return error.description }
            throw error
        }
        runtime.agents.update(name) { $0.evidence.report?.certificates.digest = digest }
        return nil
    }

    /// A removed member's files go with its PVC. So this matters only when TLS has been turned off.
    func removeFiles(besides members: [String]) async throws(OperatorError) {
        guard members.isEmpty else { return }
        runtime.identity.withLock { $0.certificates = nil }
        for member in try runtime.currentRecord().members {
            guard runtime.agents[member.name].evidence.report != nil else { continue }
            if let why = try await deliver([], to: member) { throw OperatorError(.control, why) }
        }
    }
}

extension PodRuntime {
    func readCertificates(
        _ source: ClusterSpec.TLS.Source
    ) async throws(OperatorError) -> CertificateBundle {
        guard let name = source.secretName else {
            throw OperatorError(.refused, "each entry of spec.tls.provided needs a secretName")
        }
        let (keys, field) = (source.keys, "spec.tls.provided")
        let own =
            [keys.certificate, keys.privateKey] + (source.caSecretName == nil ? [keys.ca] : [])
        var texts = try await secrets.texts(of: own, in: name, field: field)
        if let other = source.caSecretName {
            texts += try await secrets.texts(of: [keys.ca], in: other, field: field)
        }
        return CertificateBundle(certificate: texts[0], key: texts[1], authorities: texts[2])
    }

    /// The flags that name the member's certificate files; empty if it starts without TLS.
    func certificateArguments(of member: ClusterRecord.Member) throws(OperatorError) -> [String] {
        guard let tls = (member.next ?? member.launch)?.tls else { return [] }
        guard let files = agents[member.name].evidence.report?.certificates else {
            throw OperatorError(.control, "the agent of \(member.name) is unreachable")
        }
        return tls.fileArguments(directory: files.directory)
    }
}

extension ClusterRecord {
    fileprivate var hasMembersWithTLS: Bool {
        members.contains { $0.launched && $0.launch?.tls != nil }
    }
}
