import ClusterAPI
import ClusterModel

/// Brings one user's stored credentials up to date. A part that fails keeps its stored value, and
/// holds back no other.
struct CredentialsWriter: Sendable {
    struct Outcome {
        /// Nil unless the declared password is stored, so that etcd never has one that is lost.
        var password: String?
        var failures: [String] = []
        /// The user has no certificate, because authentication is off.
        var isWithheld = false
    }

    /// What a user without a certificate gets. While authentication is off, any certificate opens
    /// every key. A user that has one always keeps it, with its renewals.
    enum FirstCertificate {
        case issue
        /// The other credentials are written without it.
        case withhold
        /// Authentication is about to be on, so a new user's credentials wait to be complete.
        case postpone

        /// - Parameters:
        ///   - isWanted: `spec.auth.enabled`. False is the owner's consent, as in a migration.
        ///   - isEnabled: Whether authentication is known to be on.
        init(isWanted: Bool?, isEnabled: Bool) {
            if isEnabled || isWanted == false {
                self = .issue
            } else {
                self = isWanted == true ? .postpone : .withhold
            }
        }

        /// For a restored or promoted cluster, which has the wanted authentication from its first
        /// request.
        init(beforeRebuildWith spec: ClusterSpec) {
            self = spec.auth.enabled == nil ? .withhold : .issue
        }
    }

    let store: any UserStore
    let certificates: (any Certificates)?

    /// - Parameter withCertificate: False leaves out the certificate in the user's name.
    func update(
        _ user: UserResource,
        in record: ClusterRecord,
        first: FirstCertificate,
        withCertificate: Bool = true,
        at now: Timestamp
    ) async -> Outcome {
        var outcome = Outcome()
        let held: UserCredentials?
        do throws(OperatorError) {
            held = try await store.credentials(of: user)
        } catch {
            return Outcome(failures: ["cannot read the credentials: \(error)"])
        }
        // After a change of `spec.username`, the old user's credentials must not work for the new
        // one.
        let isSameUser = (held?.files["username"] ?? user.name) == user.name
        let kept = isSameUser ? held?.files ?? [:] : [:]
        var wanted = UserCredentials(rotation: user.spec.rotatePassword ?? held?.rotation)
        if record.usesTLS, let certificates {
            let holder = CertificateHolder(
                name: user.name,
                uid: user.metadata.uid,
                rotation: user.spec.rotatePassword,
                storedRotation: held?.rotation
            )
            do throws(OperatorError) {
                wanted.files = try await certificates.files(
                    for: holder,
                    held: held?.files ?? [:],
                    in: record,
                    at: now
                )
            } catch {
                wanted.files = kept
                outcome.failures.append("cannot issue the certificates: \(error)")
            }
            if first != .issue, kept["tls.crt"] == nil, wanted.files["tls.crt"] != nil {
                if first == .postpone, held == nil { return Outcome(isWithheld: true) }
                outcome.isWithheld = true
                for name in ["tls.crt", "tls.key", "gateway.crt", "gateway.key"] {
                    wanted.files[name] = nil
                }
            }
            if !withCertificate { (wanted.files["tls.crt"], wanted.files["tls.key"]) = (nil, nil) }
        }
        do throws(OperatorError) {
            let generated = held?.rotation == wanted.rotation ? kept["password"] : nil
            outcome.password = try await password(of: user, generated: generated)
        } catch {
            outcome.failures.append("cannot read the password: \(error)")
        }
        // Pods would start with credentials that lack a part.
        if kept.isEmpty, !outcome.failures.isEmpty { return Outcome(failures: outcome.failures) }
        wanted.files["username"] = user.name
        wanted.files["password"] = outcome.password ?? kept["password"]
        wanted.files["endpoints"] = store.endpoints(of: record).joined(separator: ",")
        for (alias, key) in user.spec.secretKeyAliases ?? [:] {
            wanted.files[alias] = wanted.files[key]
        }
        do throws(OperatorError) {
            if wanted != held { try await store.save(wanted, of: user) }
        } catch {
            if outcome.password != kept["password"] { outcome.password = nil }
            outcome.failures.append("cannot save the credentials: \(error)")
        }
        return outcome
    }

    func password(of user: UserResource, generated: String?)
        async throws(OperatorError) -> String
    {
        if user.spec.password != .init() {
            let text = try await store.password(of: user)
            return try Account.password(in: text, field: "spec.password")
        }
        return generated.flatMap { $0.isEmpty ? nil : $0 } ?? Account.newPassword()
    }
}
