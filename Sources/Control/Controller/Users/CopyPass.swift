import ClusterAPI
import ClusterModel

/// Brings the copies of users' Secrets in other namespaces up to date, once.
struct CopyPass: Sendable {
    private(set) var consented: Set<CredentialCopy> = []
    private(set) var emptied: Set<CredentialCopy> = []
    /// By the EtcdUser's name.
    private(set) var statuses: [String: [UserStatus.Copy]] = [:]
    /// Why obsolete copies still have data.
    private(set) var failures: [String] = []

    /// Nothing announces a namespace's consent, so it has to be polled.
    var isWaiting: Bool {
        !failures.isEmpty || statuses.values.joined().contains { !$0.upToDate }
    }

    init() {}

    init(_ users: DeclaredUsers, _ record: ClusterRecord, _ ports: UserPorts) async {
        guard let store = ports.copies else { return }
        for copy in record.credentialCopies ?? [] where users.isObsolete(copy) {
            do throws(OperatorError) {
                _ = try await store.write([:], to: copy)
                emptied.insert(copy)
            } catch {
                failures.append("cannot empty Secret \(copy.namespace)/\(copy.secret): \(error)")
            }
        }
        for user in users.valid {
            let files = ports.store.lastCredentials(of: user)?.files
            for copy in user.copies {
                let wait = await update(copy, to: files, in: store, record)
                let status = UserStatus.Copy(in: copy.namespace, waitingFor: wait)
                statuses[user.metadata.name, default: []].append(status)
            }
        }
    }

    /// Returns what the copy waits for; nil if it is up to date.
    private mutating func update(
        _ copy: CredentialCopy,
        to files: [String: String]?,
        in store: any CopyStore,
        _ record: ClusterRecord
    ) async -> String? {
        let request = copy.request(forConsentTo: record.cluster)
        do throws(OperatorError) {
            if let files, record.credentialCopies?.contains(copy) == true {
                return try await store.write(files, to: copy) ? nil : request
            }
            guard try await store.hasConsent(copy) else { return request }
            consented.insert(copy)
            let what = files == nil ? "the user has no credentials yet" : "it is being filled"
            return "namespace \(copy.namespace) has consented, and \(what)"
        } catch {
            return "cannot fill Secret \(copy.namespace)/\(copy.secret): \(error)"
        }
    }

    /// An emptied copy may be filled again by the next pass, and must not be forgotten then.
    mutating func expire() { emptied = [] }
}
