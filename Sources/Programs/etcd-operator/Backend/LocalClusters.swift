import Adapters
import ArgumentParser
import ClusterAPI
import ClusterModel
import Controller
import Libc
import MachineOperator
import NIOPosix
import ProcessesAndFiles
import Verbs

/// A backend that reads the state directory of an operator on this machine.
protocol LocalBackend: Backend {}

extension LocalBackend {
    static var kind: BackendKind { .local }
    static var clusterNames: CompletionKind? { .clusterNames }
    static var memberNames: CompletionKind? { .memberNames }
}

struct LocalClusters: LocalBackend, ClusterSource {
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func cluster(_ words: [String]) throws -> LocalCluster {
        let directory = try state.open()
        return try LocalCluster(directory.cluster(named: words, namespace), in: directory)
    }

    func clusterOrMember(_ words: [String]) throws -> (cluster: LocalCluster, member: String?) {
        let directory = try state.open()
        let member = try namedMember(words, in: directory)
        let name = try member?.cluster ?? directory.cluster(named: words, namespace)
        return (try LocalCluster(name, in: directory), member?.name)
    }

    /// The member that `MEMBER` or `CLUSTER/MEMBER` names. A cluster of the same name has priority.
    private func namedMember(
        _ words: [String],
        in directory: StateDirectory
    ) throws -> (cluster: ClusterName, name: String)? {
        guard let first = words.first, words.count == 1 else { return nil }
        let clusters = try directory.clusters()
        let parts = first.split(separator: "/").map { String($0) }
        if parts.count == 2 {
            let cluster = namespace.name(parts[0])
            guard ResourceKind(parts[0]) != .etcdCluster, clusters.contains(cluster) else {
                return nil
            }
            return (cluster, parts[1])
        }
        guard !clusters.contains(namespace.name(first)), let dash = first.lastIndex(of: "-"),
            first[dash...].dropFirst().allSatisfy(\.isNumber)
        else { return nil }
        let cluster = namespace.name(String(first[..<dash]))
        guard clusters.contains(cluster) else { return nil }
        return (cluster, first)
    }
}

struct LocalCluster: ClusterHandle {
    let directory: StateDirectory
    private let stored: EtcdCluster

    init(_ name: ClusterName, in directory: StateDirectory) throws {
        self.directory = directory
        stored = try directory.resource(name)
    }

    var name: ClusterName { stored.name }

    private var files: ClusterDirectory { directory.cluster(name) }

    func resource() -> EtcdCluster { stored }

    func connect(
        to members: [MemberStatus],
        of cluster: EtcdCluster,
        _ body: (_ urls: [String], ClusterAccess) async throws -> Void
    ) async throws {
        let displaced = await displacedMembers(of: cluster)
        let urls = members.filter { !displaced.contains($0) }.map(\.clientURL)
        if urls.isEmpty, let first = displaced.first {
            throw CommandFailure(.unsafe, first.displacement, remedy: "stop that server")
        }
        try await body(urls, files.access)
    }

    /// While a member is down, any program can take its port.
    func displacedMembers(of cluster: EtcdCluster) async -> [MemberStatus] {
        guard cluster.spec.external == nil, let status = cluster.status else { return [] }
        let doubtful = status.members.filter {
            $0.health != .healthy || $0.processID.map(processExists) == false
        }
        guard !doubtful.isEmpty else { return [] }
        let group = MultiThreadedEventLoopGroup.singleton
        let servers = EtcdMembers(group: group, access: files.access)
        let probes = await servers.look(at: doubtful.map(\.clientURL)).map(\.probe)
        await servers.close()
        let mayHaveGuests = cluster.spec.adoption != ClusterSpec().adoption
        return zip(doubtful, probes).filter { member, probe in
            if let found = probe.clusterID, let own = status.clusterID, found != own { return true }
            // Only adopted members run without a process of the operator's.
            let isDown = member.processID.map { !processExists($0) } ?? !mayHaveGuests
            return isDown && probe.verdict != .unreachable && probe.verdict != .unknown
        }.map(\.0)
    }

    func podFinder() -> (_ address: String) throws -> String? { { _ in nil } }

    func execute(_ call: ExecInvocation, at endpoints: [String], of resource: EtcdCluster)
        async throws
    {
        call.setEndpoints(endpoints)
        if let tls = try files.externalFiles() {
            call.setDefaults(["cacert": tls.caFile, "cert": tls.certFile, "key": tls.keyFile])
        } else if endpoints[0].hasPrefix("https://") {
            let identity = try files.operatorFiles()
            call.setDefaults([
                "cacert": identity.authorities, "cert": identity.certificate, "key": identity.key,
            ])
        }
        // etcdctl logs a warning if it has a password for a cluster that needs none.
        let isOpen = resource.spec.auth.enabled == false && resource.status?.auth?.enabled == false
        let needsUser = !isOpen && !call.says("--user")
        call.setDefaults([
            "user": needsUser ? try await files.etcdctlUser(at: endpoints) : nil
        ])
        try Sudo.end()
        // A thread pool's thread may block signals, and the executed program would inherit that
        // mask.
        var none = sigset_t()
        unsafe sigemptyset(&none)
        unsafe pthread_sigmask(SIG_SETMASK, &none, nil)
        let arguments = unsafe call.rawProgram.map { unsafe strdup($0) } + [nil]
        unsafe execvp(call.rawProgram[0], arguments)
        throw CommandFailure(cannotExecute: call.program[0], errno)
    }

    func asCaller(_ body: () throws -> Void) throws { try Sudo.asRoot(body) }

    func replace(_ member: String, id: EtcdMemberID) async throws {
        try await ControlClient(directory, waiting: Terminal.reportWaiting).replace(id, in: name)
    }

    func approveRecovery(of clusterID: String) throws {
        guard let record = try files.record() else {
            throw CommandFailure(.failed, "\(name.argument) has no record")
        }
        let replacement = try SpecReplacement(of: record.source)
        let edit = try SpecEdit(
            file: record.source,
            text: replacement.text,
            cluster: name,
            setting: .approvedRecovery(clusterID: clusterID),
            in: record
        )
        if edit.bytes != replacement.text { try replacement.write(edit.bytes) }
        OperatorPresence(directory, asking: true).warn(afterEditing: record.source)
    }

    func user(named name: String) throws -> UserResource? {
        try files.users.resources().first { $0.metadata.name == name }
    }

    func credentials(of user: UserResource) throws -> [String: String] {
        try files.users.credentials(of: user)?.files ?? [:]
    }

    func usesTLS(_ spec: ClusterSpec) throws -> Bool {
        try files.record()?.usesTLS ?? (spec.tls.mode != .disabled)
    }

    func clientFiles() async throws -> [String: String] {
        guard let clients = try await files.certificates.clientCertificates() else {
            throw noCertificates
        }
        return clients.applicationFiles.compactMapValues(\.self)
    }

    func rootPassword(_ spec: ClusterSpec) throws -> String? {
        try files.passwords.users()?.root.password
    }
}
