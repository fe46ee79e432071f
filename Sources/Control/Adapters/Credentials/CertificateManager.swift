package import ClusterAPI
package import ClusterModel
package import Controller
import PKI

/// Reconciles one cluster's certificates, using a `CertificateStore` and a `CertificateDelivery`.
///
/// It writes the authority, then the issued certificates, then the clients' and members' files.
/// Each derives from the one before, so the reconcile after a crash completes the rest. Calls must
/// not overlap.
package actor CertificateManager: Certificates {
    /// Everything that a decision depends on, apart from the time.
    private struct Inputs: Equatable {
        var authority: [UInt8]?
        var issued: [UInt8]?
        /// Nil unless the certificates are provided.
        var provided: Result<ProvidedCertificates.Unchecked, OperatorError>?
        let needs: CertificateNeeds
    }

    private let store: any CertificateStore
    private let delivery: any CertificateDelivery
    /// The last stored values, which stay in use while the store is failing.
    private var state: AuthorityState?
    private var issued: IssuedCertificates?
    private var expiry: Int64?
    /// Caches the last decision, because verifying every certificate is too slow for each
    /// reconcile.
    private var decided: (inputs: Inputs, at: Int64, defect: String?)?
    /// The state whose certificates all members and clients had after the last reconcile.
    private var delivered: AuthorityState?
    /// The effect of `state` on clients.
    private var changes = CertificateChanges()
    private var survey: ClientCertificateReports?
    /// Renewals that the next reconcile stores.
    private var renewals: [String: CertificateChanges.Replacement] = [:]
    /// Nil until it is loaded, or created in mode `Auto`. It is ahead of `savedUsers` while the
    /// store is failing.
    private var users: UserCertificates?
    private var savedUsers: UserCertificates?
    /// Why `users` could not be loaded or created in this reconcile.
    private var usersProblem: String?
    /// The deleted users whose certificates `users` has yet to revoke.
    private var deletedUsers: Set<String> = []
    /// Each user's latest certificate, so that retrying a failed save does not issue another.
    private var latestLeaves: [String: Leaf] = [:]

    /// In seconds.
    private static let decisionLifetime: Int64 = 60
    /// For a store that waits for a user's decision instead of starting over.
    private static let missingCA =
        "the stored CA is missing; no client is locked out yet, but every client will be if the CA "
        + "is replaced instead of restored; see the condition CertificatesValid"

    package init(store: any CertificateStore, delivery: any CertificateDelivery) {
        self.store = store
        self.delivery = delivery
    }

    package func reconcile(
        _ record: ClusterRecord,
        clients: ClientCertificateReports?,
        at now: Timestamp
    ) async -> CertificateObservation? {
        guard record.usesTLS, let spec = record.tlsSpec else {
            // Keep the CAs, so that clients still work if TLS is turned on again. A failed removal
            // leaves only unused files, and is retried in the next reconcile.
            if issued != nil, (try? await delivery.removeFiles(besides: [])) != nil { issued = nil }
            return nil
        }
        survey = clients
        var problems: [String] = []
        var isCurrent = false
        var isMissing = false
        do throws(OperatorError) {
            if let defect = try await update(record, spec, now.seconds) { problems.append(defect) }
            isCurrent = true
        } catch {
            isMissing = error.code == .notFound && spec.mode == .auto
            problems.append(error.description)
        }
        if let usersProblem { problems.append(usersProblem) }
        let isComplete = await distribute(record, &problems)
        delivered = isCurrent && isComplete ? state : nil
        let isUsable = issued?.clients != nil
        let impact = impact(of: changes, record, spec, at: now)
        return CertificateObservation(
            trustHash: isUsable ? issued?.trust.hash : nil,
            problem: problems.first,
            expiresAt: expiry.map { Timestamp(seconds: $0) },
            rotation: impact.rotationSummary,
            loss: isMissing ? Self.missingCA : state?.loss,
            clients: impact.advice
        )
    }

    package func provide(
        for member: ClusterRecord.Member,
        in record: ClusterRecord,
        at now: Timestamp
    ) async throws(OperatorError) -> String? {
        // The member may have been added since the last reconcile.
        var problem: String?
        if issued?.members[member.name] == nil {
            problem = await reconcile(record, clients: survey, at: now)?.problem
        }
        guard let files = memberFiles(of: member.name) else {
            return "a certificate for \(member.name)" + (problem.map { " (\($0))" } ?? "")
        }
        return try await delivery.deliver(files, to: member)
    }

    /// A certificate's serial number is stored before the certificate is returned.
    package func files(
        for user: CertificateHolder,
        held: [String: String],
        in record: ClusterRecord,
        at now: Timestamp
    ) async throws(OperatorError) -> [String: String] {
        let name = user.name
        let old = Self.leaf(of: name, in: held)
        guard record.tlsSpec?.mode == .auto else {
            return try clientFiles(for: name, keeping: old, in: record, at: now)
        }
        revokeDeletedUsers()
        guard var known = users, let state else {
            throw OperatorError(.state, usersProblem ?? "the cluster has no certificates yet")
        }
        let isNew: Bool = held.isEmpty || (held["username"] ?? name) != name
        if isNew, let until = known.reservation(of: name, at: now.seconds) {
            throw OperatorError(
                .refused,
                "an earlier user \(name) may have a certificate that cannot be revoked, and is "
                    + "valid until \(Timestamp(seconds: until))",
                remedy: "choose another spec.username, or set the cluster's spec.tls.rotateCA"
            )
        }
        known.register(user, held: old, predecessorExpiry: state.renewedExpiry(of: name))
        users = known
        let candidates: [Leaf] = [latestLeaves[name], old].compactMap { $0 }
        let usable: Leaf? = candidates.first { !known.isRevoked($0) }
        let result = try clientFiles(for: name, keeping: usable, in: record, at: now)
        if let leaf = Self.leaf(of: name, in: result) {
            latestLeaves[name] = leaf
            users?.record(leaf, of: name)
        }
        try await saveUsers()
        return result
    }

    package func revoke(users names: [String], at now: Timestamp) async throws(OperatorError) {
        deletedUsers.formUnion(names)
        if users == nil, deletedUsers.isEmpty { return }
        revokeDeletedUsers()
        // This rewrites a lost document, and finds that of a cluster whose TLS is turned off.
        let bytes = try await store.load(.users)
        let stored: UserCertificates? = try CertificateDocument.users.decode(bytes)
        savedUsers = stored
        if users == nil { users = stored }
        revokeDeletedUsers()
        deletedUsers = []
        let trusted: [String]? = state?.isRotating == false ? state?.trust.client : nil
        users?.prune(trusting: trusted, at: now.seconds)
        try await saveUsers()
    }

    private static func leaf(of user: String, in files: [String: String]) -> Leaf? {
        guard let certificate = files["tls.crt"], let key = files["tls.key"],
            (try? Certificate(pem: certificate))?.commonName == user
        else { return nil }
        return Leaf(pair: KeyPair(certificate: certificate, key: key), names: [])
    }

    private func clientFiles(
        for user: String,
        keeping old: Leaf?,
        in record: ClusterRecord,
        at now: Timestamp
    ) throws(OperatorError) -> [String: String] {
        guard let state, let clients = issued?.clients, let spec = record.tlsSpec else {
            throw OperatorError(.state, "the cluster has no certificates yet")
        }
        var request = LeafRequest.application
        request.user = user
        var leaf: Leaf?
        do throws(PKIError) {
            let lead = spec.rotateBefore.components.seconds
            // As for members, fall back to the next issuer if the current one cannot issue.
            for case let issuer? in [state.current, state.next] where leaf == nil {
                leaf = try issuer.leaf(for: request, held: old, lead: lead, at: now.seconds)
            }
            noteRenewal(from: old, to: leaf, lead: lead, at: now.seconds)
        } catch {
            throw OperatorError(.state, "cannot issue a certificate for \(user): \(error)")
        }
        var files = clients.applicationFiles.compactMapValues(\.self)
        (files["tls.crt"], files["tls.key"]) = (leaf?.pair.certificate, leaf?.pair.key)
        return files
    }

    /// Root's certificate, and the client CA with its key, for a system that issues its own
    /// clients' certificates. Such systems sign with the first certificate in `ca.crt`.
    package func administratorFiles(
        held: [String: String],
        in record: ClusterRecord,
        at now: Timestamp
    ) throws(OperatorError) -> [String: String?] {
        let old = Self.leaf(of: Account.rootName, in: held)
        let root = try clientFiles(for: Account.rootName, keeping: old, in: record, at: now)
        guard let state, case .own(let authority, _) = state.current else {
            throw OperatorError(.state, "the client CA's key is lost, or the CA is a provided one")
        }
        let current = Trust(client: [authority.certificate])
        let others = state.trust.subtracting(current)
        return [
            "ca.crt": current.bundle(for: .server) + others.bundle(for: .server),
            "ca.key": authority.key, "tls.crt": root["tls.crt"], "tls.key": root["tls.key"],
        ]
    }

    // MARK: - Revoking

    /// Loads `users`, or creates it in mode `Auto`. Call it before the first CA is created, so that
    /// a new cluster reserves no usernames. A failure must not hold back the members' certificates.
    private func loadUsers(_ record: ClusterRecord, _ spec: ClusterSpec.TLS, at now: Int64) async {
        usersProblem = nil
        guard users == nil else { return }
        do throws(OperatorError) {
            let bytes = try await store.load(.users)
            let stored: UserCertificates? = try CertificateDocument.users.decode(bytes)
            guard users == nil else { return }
            (users, savedUsers) = (stored, stored)
            guard stored == nil, spec.mode == .auto else { return }
            let names: Set<String> = record.ownLedger.names
            let issuers: [String] = issued?.trust.client ?? []
            users = UserCertificates(earlierUsers: names, issuers: issuers, at: now)
            try await saveUsers()
        } catch {
            usersProblem = error.description
        }
    }

    private func revokeDeletedUsers() {
        guard users != nil else { return }
        for name in deletedUsers.sorted() {
            users?.revoke(name)
            latestLeaves[name] = nil
        }
        deletedUsers = []
    }

    private func saveUsers() async throws(OperatorError) {
        guard let current = users, current != savedUsers else { return }
        try await store.save(CertificateDocument.users.encode(current), as: .users)
        savedUsers = current
    }

    // MARK: - Deciding

    /// Brings the authority and the issued certificates up to date.
    ///
    /// - Returns: Why the provided certificates were not accepted.
    private func update(
        _ record: ClusterRecord,
        _ spec: ClusterSpec.TLS,
        _ now: Int64
    ) async throws(OperatorError) -> String? {
        let needs = CertificateNeeds(record, spec, externalNames: delivery.externalNames)
        var inputs = Inputs(needs: needs)
        inputs.issued = try await store.load(.issued)
        if inputs.issued != decided?.inputs.issued {
            // A running operator replaces a lost document with the certificates in use.
            let stored: IssuedCertificates? = try CertificateDocument.issued.decode(inputs.issued)
            if let stored, stored != issued { use(stored) }
        }
        inputs.authority = try await store.load(.authority)
        await loadUsers(record, spec, at: now)
        if spec.mode == .provided { inputs.provided = await read(spec) }
        if let decided, decided.inputs == inputs, state?.isRotating != true, renewals.isEmpty,
            (0..<Self.decisionLifetime).contains(now - decided.at)
        {
            return decided.defect
        }
        decided = nil

        let (goal, defect) = Self.goal(inputs, at: now)
        let stored: AuthorityState? = try CertificateDocument.authority.decode(inputs.authority)
        let changed: AuthorityState?
        let noted = renewals
        do throws(PKIError) {
            changed = try decide(stored, goal, record, spec, needs, at: now)
        } catch {
            throw OperatorError(.state, "cannot create a CA: \(error)")
        }
        if let changed {
            if changed != stored { inputs.authority = try await save(changed) }
            state = changed
            renewals = renewals.filter { noted[$0.key] != $0.value }
            changes = changed.changes(gracePeriod: needs.gracePeriod, issued: issued, at: now)
            inputs.issued = try await issue(by: changed, inputs, at: now)
        }
        decided = (inputs, now, defect)
        return defect
    }

    /// The goal is nil while the provided certificates are unusable, so the last good ones stay in
    /// use.
    private static func goal(
        _ inputs: Inputs,
        at now: Int64
    ) -> (goal: AuthorityState.Goal?, defect: String?) {
        guard let provided = inputs.provided else { return (.own, nil) }
        do throws(OperatorError) {
            let read = try provided.get()
            let checked = try ProvidedCertificates(read, for: inputs.needs, at: now)
            return (.provided(checked), nil)
        } catch {
            return (nil, error.description)
        }
    }

    /// Nil if there has never been a usable set of certificates.
    private func decide(
        _ stored: AuthorityState?,
        _ goal: AuthorityState.Goal?,
        _ record: ClusterRecord,
        _ spec: ClusterSpec.TLS,
        _ needs: CertificateNeeds,
        at now: Int64
    ) throws(PKIError) -> AuthorityState? {
        var changed: AuthorityState
        if let stored, !stored.isDamaged {
            changed = stored
        } else if issued != nil || goal != nil {
            // Without certificates in use, the issuer that `aim` chooses takes over at once.
            changed = AuthorityState(
                .lost(trust: issued?.trust ?? Trust()),
                needs,
                crossSigned: issued?.crossSigned
            )
        } else {
            return nil
        }
        if let goal { try changed.aim(at: goal, needs, now: now) }
        let isFinished = changed == delivered && record.allMembersTrust(changed.trust.hash)
        changed.note(renewals)
        let pending = changed.changes(gracePeriod: needs.gracePeriod, issued: issued, at: now)
        let clients = impact(of: pending, record, spec, at: Timestamp(seconds: now))
        try changed.advance(
            needs,
            issued: issued,
            isFinished: isFinished,
            mayDropOldCA: clients.mayDropOldCA,
            now: now
        )
        return changed
    }

    private func impact(
        of changes: CertificateChanges,
        _ record: ClusterRecord,
        _ spec: ClusterSpec.TLS,
        at now: Timestamp
    ) -> ClientImpact {
        ClientImpact(changes, survey, members: record.members.map(\.name), spec: spec, now: now)
    }

    /// Remembers an application's certificate that was replaced because it is about to expire.
    private func noteRenewal(from old: Leaf?, to new: Leaf?, lead: Int64, at now: Int64) {
        guard let old, let new, old != new, let held = try? Certificate(pem: old.pair.certificate),
            now >= held.renewalTime(lead: lead)
        else { return }
        renewals[held.commonName] = .init(
            at: Timestamp(seconds: now),
            worksUntil: Timestamp(seconds: held.notAfter)
        )
    }

    /// Issues and stores the certificates, and returns the stored document.
    private func issue(
        by state: AuthorityState,
        _ inputs: Inputs,
        at now: Int64
    ) async throws(OperatorError) -> [UInt8] {
        let wanted: IssuedCertificates
        do throws(PKIError) {
            wanted = try IssuedCertificates(by: state, for: inputs.needs, keeping: issued, at: now)
        } catch {
            throw OperatorError(
                .state,
                "cannot issue certificates: \(error)",
                remedy: "check the clock; a new value of spec.tls.rotateCA replaces the CAs"
            )
        }
        let bytes = CertificateDocument.issued.encode(wanted)
        if bytes != inputs.issued { try await store.save(bytes, as: .issued) }
        noteRenewal(
            from: issued?.application,
            to: wanted.application,
            lead: inputs.needs.lead,
            at: now
        )
        if wanted != issued { use(wanted) }
        return bytes
    }

    private func save(_ state: AuthorityState) async throws(OperatorError) -> [UInt8] {
        let bytes = CertificateDocument.authority.encode(state)
        try await store.save(bytes, as: .authority)
        return bytes
    }

    private func use(_ certificates: IssuedCertificates) {
        issued = certificates
        expiry = certificates.expiry
    }

    private func read(
        _ spec: ClusterSpec.TLS
    ) async -> Result<ProvidedCertificates.Unchecked, OperatorError> {
        do throws(OperatorError) {
            let server = try await store.read(spec.provided.server)
            let peer = try await store.read(spec.provided.peer)
            let client = try await store.read(spec.provided.operator)
            return .success(.init(server: server, peer: peer, operator: client))
        } catch {
            return .failure(error)
        }
    }

    // MARK: - Delivering

    /// The list is included even while it is empty, because a member reads it only if it was there
    /// at its start.
    private func memberFiles(of name: String) -> [CertificateFile]? {
        guard var files = issued?.files(of: name) else { return nil }
        if let users { files.append(users.revocationList.file) }
        return files
    }

    /// Returns whether the clients and all members have their certificates.
    private func distribute(_ record: ClusterRecord, _ problems: inout [String]) async -> Bool {
        guard let issued else { return false }
        let earlier = problems.count
        var isComplete = true
        do throws(OperatorError) {
            if let clients = issued.clients { try await delivery.publish(clients) }
            try await delivery.removeFiles(besides: record.members.map(\.name))
        } catch {
            problems.append(error.description)
        }
        for member in record.members where member.adopted == nil {
            guard let files = memberFiles(of: member.name) else {
                problems.append("there is no valid certificate for \(member.name)")
                continue
            }
            do throws(OperatorError) {
                if try await delivery.deliver(files, to: member) != nil { isComplete = false }
            } catch {
                problems.append("cannot deliver certificates to \(member.name): \(error)")
            }
        }
        return isComplete && problems.count == earlier
    }
}
